/** The application under test, as a process group that can be killed. */
import { spawn } from "node:child_process";
import { once } from "node:events";

export interface AppCommand {
  readonly command: readonly string[];
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export type App = Awaited<ReturnType<typeof startApp>>;

const LOG_LENGTH_MAX = 8000;

export async function startApp({ command: [file = "", ...args], cwd, env }: AppCommand) {
  const child = spawn(file, args, { cwd, env: { ...process.env, ...env }, detached: true });
  await once(child, "spawn");
  const closed = once(child, "close");
  const killGroup = () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-Number(child.pid), "SIGKILL");
  };
  process.once("exit", killGroup);
  let log = "";
  const port = await new Promise<string>((resolve, reject) => {
    for (const output of [child.stdout, child.stderr]) {
      output.on("data", (chunk) => {
        log = log.slice(-LOG_LENGTH_MAX) + chunk;
        const [, found] = /listening (\d+)\r?\n/.exec(log) ?? [];
        if (found !== undefined) resolve(found);
      });
    }
    void closed.then(() => reject(new Error(`The application exited:\n${log}`)));
  });
  return {
    url: `http://127.0.0.1:${port}`,
    log: () => log,
    async kill() {
      process.off("exit", killGroup);
      killGroup();
      await closed;
    },
  };
}
