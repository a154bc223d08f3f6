import { globSync } from "node:fs";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { CI, staticChecksOf, USUAL } from "../../scripts/support/gate.ts";
import { ROOT, run } from "../../scripts/support/run.ts";
import { listTests } from "../../scripts/support/test-runs.ts";
import { page } from "../docs/followed.ts";

const SHARDS: string[] = parse(page(".github/workflows/ci.yml")).jobs.test.strategy.matrix.shard;

it("runs every test file of the gate in exactly one of the workflow's shards", { timeout: 300_000 }, () => {
  const files = SHARDS.flatMap((shard) => [USUAL, CI].flatMap((tier) => listTests({ ...tier, filters: [], shard })));
  expect(SHARDS).toHaveLength(4);
  expect(files.sort()).toEqual(
    globSync("test/**/*.test.ts", { cwd: ROOT, exclude: ["**/*.long.test.ts", "**/node_modules"] }).sort(),
  );
});

it("runs every static check in exactly one of them", () => {
  const names = (shard?: string) => staticChecksOf(shard).map(({ name }) => name);
  expect(names()).toEqual(expect.arrayContaining(["types", "lint of shell scripts", "lint of the Dockerfile"]));
  expect(SHARDS.flatMap(names).sort()).toEqual(names().sort());
});

it.each(["0/4", "5/4", "1", ""])("rejects the shard %j", (shard) => {
  expect(() => staticChecksOf(shard)).toThrow("is not a shard");
});

it.each([
  [["test/base/", "#"], "#"],
  [["--long", "test/kubernetes/image/", "test/base/"], "test/base/"],
])("fails before it runs anything if one of the arguments %j selects no file", (args, unmatched) => {
  const { ok, output } = run("node", ["scripts/verify.ts", ...args], { output: "pipe", minutesMax: 1 });
  expect(ok).toBe(false);
  expect(output).toMatch(new RegExp(`^FAILED the argument "${unmatched}" selects no .*\\n0 passed, 1 failed\\n$`));
});

it("lists its options for --help", () => {
  const { ok, output } = run("node", ["scripts/verify.ts", "--help"], { output: "pipe", minutesMax: 1 });
  expect({ ok, output }).toEqual({ ok: true, output: expect.stringContaining("--since=COMMIT") });
});

it.each([
  [["--all", "--since=no-such-commit"], 'git does not know the commit "no-such-commit"'],
  [["--all", "--since="], 'git does not know the commit ""'],
  [["--al"], "Unknown option '--al': --help lists the options"],
  [["--only=charts"], "--only takes chart, "],
  [["--since=HEAD"], "--since works only as"],
  [["--long", "--since=HEAD"], "--since works only as"],
  [["--all", "--tools", "--since=HEAD"], "--since works only as"],
  [["--all", "--rest", "--since=HEAD"], "--since works only as"],
])("rejects %j before it runs anything", (args, problem) => {
  const { ok, output } = run("node", ["scripts/verify.ts", ...args], { output: "pipe", minutesMax: 1 });
  expect(ok).toBe(false);
  expect(output).toMatch(new RegExp(`^FAILED ${problem}.*\\n0 passed, 1 failed\\n$`));
});
