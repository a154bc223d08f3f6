/** The server at MATRIX_URL: it fails or pauses the application at a step, and acts as the payment provider. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Ledger } from "./ledger.ts";

/** Longer than the application's timeout of 1 s, and much shorter than its lease. */
const PROVIDER_DELAY_MS = 2000;

export type Step = "before-write" | "after-write" | "after-once";
export type Callbacks = Awaited<ReturnType<typeof startCallbacks>>;

export async function startCallbacks(ledger: Ledger) {
  const pauses = new Map<string, () => Promise<number>>();
  const lateCharges = new Map<string, Promise<number>>();

  async function respond(method: string, path: string): Promise<{ status: number; id?: number }> {
    if (path.startsWith("/step/")) {
      const pause = pauses.get(path);
      pauses.delete(path);
      return { status: (await pause?.()) ?? 200 };
    }
    const ref = path.replace("/provider/", "");
    if (method === "GET") {
      const [id] = await ledger.ids(ref);
      return id === undefined ? { status: 404 } : { status: 200, id };
    }
    if (lateCharges.has(ref)) return { status: 200, id: await ledger.insert(ref) };
    // The provider does not deduplicate. Its first charge lands late, and gets no response.
    lateCharges.set(
      ref,
      sleep(PROVIDER_DELAY_MS).then(() => ledger.insert(ref)),
    );
    return new Promise(() => {});
  }

  const server = createServer(async (request, response) => {
    const { status, id } = await respond(request.method ?? "", request.resume().url ?? "");
    response.writeHead(status, { "content-type": "application/json", connection: "close" }).end(JSON.stringify({ id }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    lateCharges,
    /** Resolves when the payment first reaches the step. The function resumes it: 200 continues, 500 fails. */
    pauseAt: (step: Step, ref: string) =>
      new Promise<(status: number) => void>((reached) =>
        pauses.set(`/step/${step}/${ref}`, () => new Promise(reached)),
      ),
    stop: () => server.close().closeAllConnections(),
  };
}
