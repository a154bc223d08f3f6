/** Sidecar processes that have compared their settings. The calling file runs `killAll` after each test. */
import { expect, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { onceward } from "../cli/process.ts";
import { untilReady } from "../support/ready.ts";
import { startProcess } from "../support/sidecar.ts";

export type Env = Record<string, string>;
export type Running = Awaited<ReturnType<typeof start>>;

interface Options {
  readonly token?: string;
  /** Starts another build. */
  readonly command?: Parameters<typeof startProcess>[1];
}

export async function start(store: string, env: Env = {}, { token, command }: Options = {}) {
  const process = await startProcess({ ONCEWARD_STORE: store, ...env }, command);
  await untilReady(process.ready.ops);
  const address = process.ready.listen;
  const client = openOnceward({ address, timeoutMs: 60_000, ...(token && { token }) });
  onTestFinished(client.close);
  const compare = () =>
    expect
      .poll(() => client.call("AdminService/GetServerInfo", { listSidecars: true }))
      .toMatchObject({ compared: true });
  await compare();
  return {
    ...process,
    client,
    compare,
    warnings: async () => (await client.call("AdminService/GetServerInfo", { listSidecars: true })).warnings,
    scrape: async () => (await fetch(`http://${process.ready.ops}/metrics`)).text(),
    async use(namespace = "default") {
      await client.call("IdempotencyService/Begin", { address: { namespace, key: "k" }, lapsePolicy: "HOLD" });
      await compare();
    },
    check: (...args: string[]) => onceward(["info", "--check", "--address", address, ...args]),
  };
}
