/**
 * `npm run test:client`: runs one client's tests with that language's own runner.
 *
 * The work happens in a child with its own process group and temporary folder. This process can therefore clean up
 * at any moment, even while a server is starting or the child is blocked in an installation.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const USAGE = `Usage: npm run test:client -- python|go|java [ARGS]

Starts the servers that the tests in test/clients/ need, and passes ARGS to pytest, go test or Maven:
  npm run test:client -- python test_client.py::test_the_decorator
  npm run test:client -- go -run TestManyCallersGetTheResultOfOne
  npm run test:client -- java -Dtest=RequestIdTest#onlyACallWithARequestIdIsProtected
`;

/** How long the runner and the servers may take to exit before they are killed, ms. */
const STOP_MS_MAX = 5_000;
const POLL_MS = 50;

/** False if the group has no process left. */
function signalGroup(leader: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-leader, signal);
  } catch {
    return false;
  }
}

/** SIGINT lets a runner print its summary, and PostgreSQL release its shared memory. */
async function stopGroup(leader: number): Promise<void> {
  for (const signal of ["SIGINT", "SIGKILL"] as const) {
    const deadline = performance.now() + STOP_MS_MAX;
    signalGroup(leader, signal);
    while (signalGroup(leader, 0) && performance.now() < deadline) await sleep(POLL_MS);
  }
}

async function supervise(): Promise<number> {
  // The listeners stay, because npm forwards a Ctrl-C that this process has already received.
  const interrupted = new Promise<number>((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
      process.on(signal, () => resolve(128 + constants.signals[signal]));
    }
  });
  const folder = mkdtempSync(join(tmpdir(), "onceward-"));
  chmodSync(folder, 0o1777); // Under root, the databases run as another user.
  const env = { ...process.env, TMPDIR: folder };
  const child = fork(import.meta.filename, process.argv.slice(2), { detached: true, env });
  try {
    return await Promise.race([interrupted, once(child, "exit").then(([code]): number => code ?? 1)]);
  } finally {
    if (child.pid !== undefined) await stopGroup(child.pid);
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

const [language, ...args] = process.argv.slice(2);
if (language !== "python" && language !== "go" && language !== "java") {
  process.stderr.write(USAGE);
  process.exit(2);
}
if (process.send === undefined) process.exit(await supervise());

// The servers' "exit" listeners stop them. MariaDB would ignore the signal itself.
process.on("SIGINT", () => process.exit(1));
process.on("disconnect", () => signalGroup(process.pid, "SIGINT")); // The parent was killed.
const { RUNNERS } = await import("./support/client-runners.ts");
try {
  process.exit(await RUNNERS[language](args));
} catch (error) {
  await sleep(POLL_MS); // If Ctrl-C caused the error, its listener exits first.
  process.stderr.write(`${error instanceof Error ? error.message : error}\n`);
  process.exit(1);
}
