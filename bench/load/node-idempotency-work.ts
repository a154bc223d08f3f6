import { type Guard, guardWork } from "./guard.ts";
import { expectAnswer, type Work } from "./loops.ts";
import { randomFingerprint, randomKey, randomTextResult } from "./payloads.ts";
import { openNodeIdempotency } from "./peers.ts";
import type { GuardCalls } from "./protocol.ts";

/** @node-idempotency/core with its own Redis adapter, called as its middleware calls it. */
export async function nodeIdempotencyWork(socket: string, calls: GuardCalls): Promise<Work> {
  const idempotency = await openNodeIdempotency(socket);
  const newRequest = () => ({
    headers: { "idempotency-key": randomKey() },
    method: "POST",
    path: "/charge",
    body: { payload: randomFingerprint().toString("hex") },
  });
  const guard: Guard<ReturnType<typeof newRequest>> = {
    newRequest,
    async firstCall(request, stopwatch) {
      const known = await stopwatch.time("onRequest", () => idempotency.onRequest(request));
      expectAnswer("onRequest of a new key", known, undefined);
      await stopwatch.time("onResponse", () => idempotency.onResponse(request, { body: randomTextResult() }));
    },
    async duplicate(request, stopwatch) {
      const known = await stopwatch.time("onRequest", () => idempotency.onRequest(request));
      expectAnswer("onRequest of a duplicate", typeof known?.body, "string");
    },
  };
  return guardWork(guard, calls);
}
