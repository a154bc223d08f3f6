/** What the gate runs, and how its shards divide that. */
import { globSync } from "node:fs";
import { availableParallelism } from "node:os";
import { ROOT } from "./run.ts";

export interface Step {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  /** What to do about a failure, where its own output does not say. */
  readonly remedy?: string;
}

export const DOCKERFILE: Step = {
  name: "lint of the Dockerfile",
  command: "node",
  args: ["scripts/lint-dockerfile.ts"],
};

const SHELL: Step = {
  name: "lint of shell scripts",
  command: "shellcheck",
  args: [
    ".ci/run",
    "scripts/bin/onceward",
    "test/kubernetes/cluster/node.sh",
    ...globSync("examples/{agent,checkout/*}/start", { cwd: ROOT }),
  ],
};

const WORKFLOWS: Step = { name: "lint of the GitHub workflows", command: "actionlint", args: ["-no-color"] };

export const STATIC: readonly Step[] = [
  {
    name: "format and lint",
    command: "biome",
    args: ["check", "--error-on-warnings", "--colors=off"],
    remedy: "npm run format fixes the format and the order of imports",
  },
  { name: "types", command: "tsc", args: ["--pretty", "false"] },
  { name: "types of the console", command: "tsc", args: ["--pretty", "false", "--project", "console"] },
  {
    name: "format of proto/",
    command: "buf",
    args: ["format", "--diff", "--exit-code", "proto"],
    remedy: "npm run format fixes it",
  },
  { name: "lint of proto/", command: "buf", args: ["lint", "proto"] },
  {
    name: "proto/ still has all that was released",
    command: "buf",
    args: ["breaking", "proto", "--against", "test/contract/released.binpb"],
    remedy: "callers would break: keep what was released and add the new beside it, or see CONTRIBUTING.md",
  },
  {
    name: "generated files unchanged",
    command: "node",
    args: ["scripts/generate.ts", "--check"],
    remedy: "npm run generate updates them",
  },
  { name: "nothing unused", command: "knip", args: ["--no-progress"] },
];

/** Most of these files spend much of their time waiting for timers and other processes. */
const CI_WORKERS = availableParallelism() + 2;

export const QUICK = { name: "the tests without servers", projects: ["quick"], minutesMax: 15 };
export const USUAL = { name: "npm test", projects: ["quick", "servers", "postgres"], minutesMax: 45 };
export const CI = { name: "the *.ci.test.ts files", projects: ["ci"], minutesMax: 76, workers: CI_WORKERS };

/**
 * The static checks of a shard such as `1/4`, or all of them without one. Vitest divides the test files.
 * @throws {Error} if there is no such shard.
 */
export function staticChecksOf(shard = "1/1"): Step[] {
  const [index = 0, count = 0] = /^\d+\/\d+$/.test(shard) ? shard.split("/").map(Number) : [];
  if (index < 1 || index > count) throw new Error(`--shard=${shard} is not a shard: pass 1/4 to 4/4 for four shards`);
  return [...STATIC, SHELL, DOCKERFILE, WORKFLOWS].filter((_, n) => n % count === index - 1);
}
