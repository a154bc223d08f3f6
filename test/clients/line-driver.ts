import type { ChildProcessByStdio } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import type { Drive } from "../../clients/conformance/src/play.ts";

export interface LineDriver {
  readonly drive: Drive;
  signal(name: NodeJS.Signals): void;
  stop(): void;
}

/** A driver that plays one scenario per line of its input, because starting it takes longer than a scenario. */
export function lineDriver(child: ChildProcessByStdio<Writable, Readable, Readable | null>): LineDriver {
  const results = createInterface(child.stdout)[Symbol.asyncIterator]();
  let stderr = "";
  child.stderr?.on("data", (chunk) => {
    stderr += chunk;
  });
  return {
    async drive(address, calls) {
      child.stdin.write(`{"address":${JSON.stringify(address)},"calls":${calls}}\n`);
      return (await results.next()).value ?? `the driver has exited: ${stderr}`;
    },
    signal: (name) => void child.kill(name),
    stop: () => void child.kill(),
  };
}
