/** Callers that keep running effects while a store moves, and turn to the other sidecar when one fails. */
import { setTimeout as sleep } from "node:timers/promises";
import { openClient } from "../support/grpc.ts";

export interface LoadReport {
  /** The effects `load-0` and up have run. */
  readonly effects: number;
  /** Begins that started an effect again, or without a token. */
  readonly wrongStarts: number;
  /** Calls that the old sidecar served, although they were sent after the new one had served. */
  readonly overlaps: number;
  /** The longest time in which no call succeeded, ms. */
  readonly longestPauseMs: number;
  readonly errors: ReadonlySet<string>;
}

/** @param addresses of the old sidecar and, once it runs, of the new one */
export function startLoad(addresses: readonly string[], callers = 8) {
  const clients: ReturnType<typeof openClient>[] = [];
  const report = { effects: 0, wrongStarts: 0, overlaps: 0, longestPauseMs: 0, errors: new Set<string>() };
  let [isStopping, servedByNew, turn, servedAt] = [false, 0, 0, performance.now()];

  async function untilServed<Response>(call: (client: ReturnType<typeof openClient>) => Promise<Response>) {
    for (;;) {
      const [index, hasNewServed] = [turn++ % addresses.length, servedByNew > 0];
      clients[index] ??= openClient(addresses[index] ?? "");
      try {
        const response = await call(clients[index]);
        servedByNew += index;
        if (index === 0 && hasNewServed) report.overlaps += 1;
        report.longestPauseMs = Math.max(report.longestPauseMs, performance.now() - servedAt);
        servedAt = performance.now();
        return response;
      } catch (error) {
        report.errors.add(String(error));
        await sleep(5);
      }
    }
  }

  async function caller(): Promise<void> {
    while (!isStopping) {
      const address = { key: `load-${report.effects++}` };
      const { attempt } = await untilServed((client) => client.begin({ address, attemptId: "first" }));
      const fencingToken = attempt?.fencingToken ?? 0;
      const result = { body: Buffer.from(address.key) };
      await untilServed((client) => client.complete({ address, fencingToken, kind: "SUCCEEDED", result }));
      const retry = await untilServed((client) => client.begin({ address }));
      if (attempt?.unguarded !== false || retry.outcome !== "REPLAY") report.wrongStarts += 1;
    }
  }

  const running = Array.from({ length: callers }, caller);
  return {
    effects: () => report.effects,
    servedByNew: () => servedByNew,
    async stop(): Promise<LoadReport> {
      isStopping = true;
      await Promise.all(running);
      for (const client of clients) client.close();
      return report;
    },
  };
}
