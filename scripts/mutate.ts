/**
 * `npm run mutate`: Stryker changes one expression at a time in the record and stream decisions and in Redis's loss
 * rule, and runs their tests. Fails if a mutant passes them, unless mutation/equivalent.yaml says why no input can
 * tell. Arguments select files.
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
const LOSS_RULE = "src/store/redis/shards/loss-rule.ts";

function fail(message: string): never {
  process.stderr.write(`FAILED ${message}\n`);
  process.exit(1);
}

const files = process.argv.slice(2).map((file) => relative(ROOT, file));
const isDomainFile = (file: string) => /^src\/domain\/[\w-]+\.ts$/.test(file) && existsSync(file);
const wrong = files.find((file) => file !== LOSS_RULE && !isDomainFile(file));
if (wrong !== undefined)
  fail(`"${wrong}" is neither a file of src/domain/ nor ${LOSS_RULE}. Usage: npm run mutate -- [FILE ...]`);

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
  const add = "Add a case to test/conformance/ (for the loss rule, to test/store/redis/loss-rule.test.ts)";
  fail(`${add}, delete the condition, or update scripts/mutation/equivalent.yaml.`);
}
process.stdout.write("Every survivor is explained.\n");
