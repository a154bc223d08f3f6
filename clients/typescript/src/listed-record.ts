import type { Messages } from "./gen/messages.ts";
import { kindOf, toBytes, toEpochMs } from "./native-values.ts";
import type { OncewardRecord, RecordState } from "./outcomes.ts";

/** A record as the admin calls return it. */
export interface ListedRecord extends OncewardRecord {
  /** The current token, for `resolve` and `forget`. */
  readonly token: bigint;
}

const NO_ADDRESS = { namespace: "", operation: "", stream: "", key: "" };

export function listedRecord(record: Messages["Record"]): ListedRecord {
  const { address, result, checkpoint, fencingToken, duplicates, ...same } = record;
  return {
    ...same,
    address: address ?? NO_ADDRESS,
    state: stateOf(record.state),
    result: result && {
      contentType: result.contentType,
      metadata: result.metadata,
      reference: result.reference,
      body: toBytes(result.body, result.bodyBase64),
      bodySize: Number(result.bodySize),
      bodySha256: Buffer.from(result.bodySha256, "hex"),
      omitted: result.omitted.map((field) => (field === "content_type" ? "contentType" : field)),
    },
    checkpoint: checkpoint && {
      name: checkpoint.name,
      data: toBytes(checkpoint.data, checkpoint.dataBase64),
      savedAt: toEpochMs(checkpoint.savedAt),
      step: BigInt(checkpoint.step),
    },
    createdAt: toEpochMs(record.createdAt),
    updatedAt: toEpochMs(record.updatedAt),
    finishedAt: toEpochMs(record.finishedAt),
    expiresAt: toEpochMs(record.expiresAt),
    leaseUntil: toEpochMs(record.leaseUntil),
    duplicates: Number(duplicates),
    token: BigInt(fencingToken),
  };
}

/** Distinguishes the real state `UNKNOWN` (the lease expired) from a state that this client does not recognize. */
function stateOf(state: Messages["Record"]["state"]): RecordState {
  const kind = kindOf(state);
  return kind === "unknown" && state !== "UNKNOWN" ? "unrecognized" : kind;
}
