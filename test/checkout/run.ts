/** Runs `npm run example:checkout` in a fresh clone, where its builds cannot disturb other tests. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import { GOFLAGS } from "../clients/go/go.ts";
import { QUICK_JVM } from "../clients/java/java.ts";
import { cloneTo } from "../package/checkout.ts";
import { SEED } from "../support/seeded.ts";
import { freshFolder } from "../support/sidecar.ts";

export const LANGUAGES = ["typescript", "python", "go", "java"];
/** A first start downloads and compiles Stripe's SDK, perhaps on a busy machine. */
export const BUILDING = { timeout: 1_800_000 };
/** With these, Go shares its compiled packages with the other tests, and each JVM starts faster. */
const BUILD_ENV = { GOFLAGS, GOWORK: "off", JAVA_TOOL_OPTIONS: QUICK_JVM.join(" ") };

export function useClone() {
  const folder = freshFolder();
  const root = join(folder.path, "onceward");
  beforeAll(() => cloneTo(root), BUILDING.timeout);
  afterAll(folder.remove, BUILDING.timeout);

  /** Starts a program in the clone, and terminates it when the test ends. */
  function start(env: NodeJS.ProcessEnv, program: string, ...args: readonly string[]) {
    const child = spawn(program, args, { cwd: root, env: { ...process.env, ...BUILD_ENV, ...env } });
    let output = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk) => {
        output += chunk;
      });
    }
    const ended = once(child, "close").then(([status]) => ({ status, output }));
    onTestFinished(async () => {
      child.kill("SIGTERM");
      await ended;
    });
    return { output: () => output, ended };
  }

  const example = (...args: readonly string[]) =>
    start({}, "npm", "run", "--silent", "example:checkout", "--", `--seed=${SEED}`, ...args);
  return { root, start, example };
}
