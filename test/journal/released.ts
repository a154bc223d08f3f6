import { onTestFinished } from "vitest";
import { releasedClient, releasedPath } from "../contract/tree.ts";
import { POLL } from "../copy/lab.ts";
import { startReadyProcess } from "../support/sidecar.ts";

/** Starts a sidecar of the latest release, which has no journal. */
export async function released(store: string) {
  const process = await startReadyProcess({ ONCEWARD_STORE: store }, [
    globalThis.process.execPath,
    releasedPath("src/main.ts"),
    "serve",
  ]);
  const client = (await releasedClient()).openOnceward({ address: process.ready.listen, timeoutMs: POLL.timeout });
  onTestFinished(() => client.close());
  const call: typeof client.call = (...given) => client.call(...given);
  const stop = async () => {
    client.close();
    process.signal("SIGTERM");
    await process.exited;
  };
  return { call, stop };
}
