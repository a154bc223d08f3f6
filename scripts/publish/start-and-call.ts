/**
 * Runs inside a container of the image, which has no shell, so it imports only Node's modules. It starts the command
 * in its arguments, sends that sidecar one `onceward run`, and stops it.
 */
import { strictEqual } from "node:assert";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

const STEP_MS_MAX = 60_000;

const [program = "", ...args] = process.argv.slice(2);
const sidecar = spawn(program, args, {
  env: { ...process.env, ONCEWARD_LISTEN: "127.0.0.1:0", ONCEWARD_OPS_LISTEN: "127.0.0.1:0" },
  stdio: ["ignore", "pipe", "inherit"],
  timeout: 2 * STEP_MS_MAX,
  killSignal: "SIGKILL",
});
const exited = once(sidecar, "exit");
try {
  const { value: ready } = await createInterface(sidecar.stdout)[Symbol.asyncIterator]().next();
  if (ready === undefined) throw new Error("the sidecar exited before it was ready");
  const call = ["run", "release", "--address", JSON.parse(ready).listen, "--", process.execPath, "-p", "'executed'"];
  strictEqual(execFileSync("onceward", call, { encoding: "utf8", timeout: STEP_MS_MAX }), "executed\n");
} finally {
  sidecar.kill("SIGTERM");
}
strictEqual((await exited)[0], 0, "the sidecar did not exit with status 0 after SIGTERM");
