import { hash } from "node:crypto";
import { durationMs, epochMs, fencingToken } from "../../src/base/units.ts";
import { locationOf } from "../../src/domain/address.ts";
import type { FinishedRecord } from "../../src/domain/record.ts";
import { toStoredResult } from "../../src/domain/result.ts";
import { writeBackup } from "../../src/store/copy/backup/write.ts";
import type { RecordItem } from "../../src/store/copy/items.ts";
import { packRecord } from "../../src/store/format/record.ts";

export const BODY_BYTES = 100;
const DAY_MS = 86_400_000;
const PAGE = 1000;

/** Writes a backup of finished effects `k0` and up, which is faster than running them. Each result is its key. */
export async function writeEffects(path: string, records: number): Promise<void> {
  const now = Date.now();
  const source = {
    ...({ format: 2, slotsKnownSince: 0 } as const),
    async *readRest() {},
    async *readRecords() {
      for (let first = 0; first < records; first += PAGE) {
        const length = Math.min(PAGE, records - first);
        yield { items: Array.from({ length }, (_, n) => effect(`k${first + n}`, now - records + first + n)) };
      }
    },
    closing: async () => ({ token: now * 1000, losses: [], mayHaveLeases: false }),
  };
  await writeBackup(source, { path, startedAt: now, onProgress() {} });
}

function effect(key: string, finishedMs: number): RecordItem {
  const address = { namespace: "default", operation: "", stream: "", key };
  const body = Buffer.from(key.padEnd(BODY_BYTES));
  const at = epochMs(finishedMs);
  const record: FinishedRecord = {
    ...{ address, createdAt: at, updatedAt: at, finishedAt: at, attempts: 1, duplicates: 0, maybeExecuted: false },
    ...{ traceparent: "", owner: "worker-1", lastError: "", retentionMs: durationMs(0) },
    state: "succeeded",
    token: fencingToken(BigInt(at) * 1000n),
    fingerprint: { algorithm: "sha256", digest: hash("sha256", key, "buffer") },
    resultUntil: epochMs(at + DAY_MS),
    expiresAt: epochMs(at + 7 * DAY_MS),
    result: toStoredResult({ body, contentType: "application/json", metadata: {}, reference: "" }, BODY_BYTES),
  };
  const { id, slot } = locationOf(address);
  return { kind: "record", id, slot, bytes: packRecord(record, id).record, body };
}
