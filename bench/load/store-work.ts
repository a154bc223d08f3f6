import { openStore } from "../../src/app/stores.ts";
import { durationMs, type FencingToken } from "../../src/base/units.ts";
import { loadSettings } from "../../src/config/load.ts";
import type { BeginCommand } from "../../src/domain/begin.ts";
import type { CompleteCommand } from "../../src/domain/complete.ts";
import type { Retention } from "../../src/domain/record.ts";
import { UNTIL_RESOLVED } from "../../src/domain/record.ts";
import { toStoredResult } from "../../src/domain/result.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { untilReady } from "../../test/support/ready.ts";
import { expectAnswer, type Work } from "./loops.ts";
import { FINGERPRINT_ALGORITHM, LEASE_MS, RETENTION_MS, randomKey, randomRecord, randomResult } from "./payloads.ts";

/** The default retentions of the settings, so that nothing expires during a run. */
export const RETENTION = {
  result: durationMs(RETENTION_MS),
  tombstone: durationMs(7 * RETENTION_MS),
  unfinished: durationMs(30 * RETENTION_MS),
  unresolved: UNTIL_RESOLVED,
};
const BACKOFF = { base: durationMs(1000), cap: durationMs(300_000) };
const INLINE_BYTES_MAX = 256 * 1024;

/** Opens a store as a sidecar does, and waits until it serves. */
export async function openStoreOf(setting: string): Promise<IdempotencyStore> {
  const { settings } = loadSettings({ ONCEWARD_STORE: setting, ONCEWARD_DURABILITY: "none" });
  const store = await openStore(settings, silentLogger);
  await untilReady(store);
  return store;
}

export function beginCommand(digest: Uint8Array, retention: Retention = RETENTION): BeginCommand {
  return {
    fingerprints: [{ algorithm: FINGERPRINT_ALGORITHM, digest }],
    attemptId: randomKey(),
    owner: "",
    leaseMs: durationMs(LEASE_MS),
    retentionMs: durationMs(0),
    lapsePolicy: "take_over",
    maxAttempts: 0,
    retryWindowMs: durationMs(0),
    ordering: undefined,
    traceparent: "",
    retention,
  };
}

export function completeCommand(
  token: FencingToken,
  retention: Retention = RETENTION,
  resultBytes?: number,
): CompleteCommand {
  const result = { body: randomResult(resultBytes), contentType: "", metadata: {}, reference: "" };
  return {
    token,
    kind: "succeeded",
    result: toStoredResult(result, INLINE_BYTES_MAX),
    error: "",
    retryAfterMs: durationMs(0),
    backoff: BACKOFF,
    jitter: 0,
    retentionMs: durationMs(0),
    retention,
  };
}

/** Pairs of Begin and Complete, straight through the store port. */
export function storeWork(store: IdempotencyStore, retention: Retention = RETENTION, next = randomRecord): Work {
  return {
    async step(stopwatch) {
      const { address, digest } = next();
      const begun = await stopwatch.time("Begin", () => store.begin(address, beginCommand(digest, retention)));
      if (begun.kind !== "started") throw new Error(`Begin of a new record: ${begun.kind}`);
      const complete = () => store.complete(address, completeCommand(begun.record.token, retention));
      const completed = await stopwatch.time("Complete", complete);
      expectAnswer("Complete", completed.kind, "stored");
    },
  };
}
