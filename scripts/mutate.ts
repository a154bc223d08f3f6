/**
 * `npm run mutate`: Stryker changes one expression of the record and stream decisions at a time, and runs their tests.
 * Fails if a mutant passes them, unless mutation/equivalent.yaml says why no input can tell. Arguments select files.
 */
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { parse } from "yaml";
import config from "./mutation/stryker.json" with { type: "json" };
import { problemsOf, type Report } from "./mutation/survivors.ts";
import { ROOT, run } from "./support/run.ts";

/** Stryker has its own lock file, so that the project's `npm ci` does not install it. */
const FOLDER = join(ROOT, "scripts", "mutation");
/** The store syncs every write, which is much faster in memory. */
const MEMORY = "/dev/shm";

function fail(message: string): never {
  process.stderr.write(`FAILED ${message}\n`);
  process.exit(1);
}

const files = process.argv.slice(2).map((file) => relative(ROOT, file));
const wrong = files.find((file) => !/^src\/domain\/[\w-]+\.ts$/.test(file) || !existsSync(file));
if (wrong !== undefined)
  fail(`"${wrong}" is no file of src/domain/. Usage: npm run mutate -- [src/domain/FILE.ts ...]`);

const installed = run("npm", ["ci"], { cwd: FOLDER, output: "pipe", minutesMax: 10 });
if (!installed.ok) fail(`to install Stryker:\n${installed.output}`);

const args = [join(FOLDER, "node_modules", ".bin", "stryker"), "run", join(FOLDER, "stryker.json")];
if (files.length > 0) args.push(`--mutate=${files.join()}`);
const env = existsSync(MEMORY) ? { TMPDIR: MEMORY } : {};
const ran = run("node", args, { output: "inherit", minutesMax: 120, env });
if (!ran.ok) fail(`Stryker did not finish. ${ran.output}`);

const report: Report = JSON.parse(readFileSync(join(ROOT, config.jsonReporter.fileName), "utf8"));
const problems = problemsOf(report, parse(readFileSync(join(FOLDER, "equivalent.yaml"), "utf8")));
for (const problem of problems) process.stdout.write(`${problem}\n`);
const mutants = Object.values(report.files).flatMap((file) => file.mutants);
const counts = [...Map.groupBy(mutants, ({ status }) => status)].map(([status, all]) => `${status}: ${all.length}`);
process.stdout.write(`${counts.join(", ")}\n`);
if (problems.length > 0) {
  fail("Add a case to test/conformance/, delete the condition, or update scripts/mutation/equivalent.yaml.");
}
process.stdout.write("Every survivor is explained.\n");
