/** The mail host first drops packets, and then rejects connections. Each lasts until a shop has found it retryable. */
import { once } from "node:events";
import { connect } from "node:net";
import { Worker } from "node:worker_threads";
import type { Onceward } from "../../clients/typescript/src/index.ts";

/** Node accepts every connection, unless its thread is blocked. */
const NEVER_ACCEPT = `
  const { parentPort, workerData: port } = require("node:worker_threads");
  require("node:net").createServer().listen({ host: "127.0.0.1", port, backlog: 1 }, () => {
    parentPort.postMessage("listening");
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;

/** The kernel drops a SYN while the listener's queue is full, which needs no root. Returns what frees the port. */
async function dropPackets(port: number): Promise<() => Promise<void>> {
  const listener = new Worker(NEVER_ACCEPT, { eval: true, workerData: port });
  await once(listener, "message");
  const queued = Array.from({ length: 4 }, () => connect(port, "127.0.0.1"));
  await Promise.any(queued.map((socket) => once(socket, "connect")));
  return async () => {
    for (const socket of queued) socket.destroy();
    await listener.terminate();
  };
}

export async function startMailOutage(
  cleanup: AsyncDisposableStack,
  mail: { readonly port: number; listen(): Promise<void> },
) {
  const stopDropping = await dropPackets(mail.port);
  cleanup.defer(stopDropping);
  const stages = [
    { fault: "drops packets", end: stopDropping },
    { fault: "rejects connections", end: mail.listen },
  ];
  let sinceMs = 0;
  return {
    /** Undefined once the mail API is up. */
    fault: () => stages[0]?.fault,
    /** Rejects while the sidecar restarts. */
    async advance(onceward: Onceward): Promise<void> {
      const filter = { operation: "receipt", states: ["RETRYABLE"] } as const;
      const { records } = await onceward.call("AdminService/ListRecords", filter);
      if (!records.some(({ updatedAt = "" }) => Date.parse(updatedAt) > sinceMs)) return;
      await stages.shift()?.end();
      sinceMs = Date.now();
    },
  };
}
