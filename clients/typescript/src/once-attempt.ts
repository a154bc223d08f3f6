/** What an effect of `once` is given. */
import { createHash } from "node:crypto";
import type { Address, CheckpointOptions } from "./arguments.ts";
import { CAUSE_PREFIX } from "./cause.ts";
import { LeaseLost } from "./heartbeat.ts";
import type { Checkpoint } from "./outcomes.ts";
import type { EffectContext } from "./run.ts";
import { openTransactions, type TransactionScope, type Transactions } from "./sql/transactions.ts";

/** One try at an effect. */
export interface OnceAttempt extends Transactions {
  /** 1 for the first attempt. */
  readonly number: number;
  /** Rises with each attempt of the key. It says who is newer, not whether the effect has happened. */
  readonly token: bigint;
  /** An earlier attempt was lost, so that the effect may have happened: `firstTime` knows, or ask the target. */
  readonly maybeExecuted: boolean;
  /** The sidecar's store cannot answer, and the namespace runs effects all the same. */
  readonly unguarded: boolean;
  /** Where an earlier attempt had got to. */
  readonly reached: Checkpoint | undefined;
  /** Aborted when the attempt is lost to another one, and with the caller's own signal: stop if possible. */
  readonly signal: AbortSignal;
  /** The same for every attempt of the effect, and for no other: give it to a provider as its idempotency key. */
  readonly downstreamKey: string;
  /** The same for one part of an effect that calls several providers. */
  downstreamKeyOf(part: string): string;
  /** Saves where the effect has got to, for the attempt after a crash. Rejects with `LeaseLost` where that one runs. */
  checkpoint(name: string, data?: CheckpointOptions["data"]): Promise<void>;
}

export function onceAttempt(address: Address, context: EffectContext, scope: TransactionScope): OnceAttempt {
  const { token, attempt, signal, checkpoint } = context;
  return {
    ...openTransactions(scope, (part) => keyOf(address, part)),
    number: attempt.number,
    token,
    maybeExecuted: attempt.maybeExecuted || attempt.takeover,
    unguarded: attempt.unguarded,
    reached: attempt.checkpoint?.name.startsWith(CAUSE_PREFIX) ? undefined : attempt.checkpoint,
    signal,
    get downstreamKey() {
      return keyOf(address);
    },
    downstreamKeyOf: (part) => keyOf(address, part),
    async checkpoint(name, data) {
      if (attempt.unguarded) return;
      const { kind } = await checkpoint(name, data);
      if (kind === "fenced" || kind === "finished" || kind === "notFound") {
        throw new LeaseLost(`the attempt is lost: ${kind}`);
      }
    },
  };
}

/** SHA-256 of the address's parts, each behind its length in 4 bytes: the same in every language. */
function keyOf({ namespace, operation = "", stream = "", key }: Address, part?: string): string {
  const digest = createHash("sha256");
  for (const text of [namespace || "default", operation, stream, key, ...(part === undefined ? [] : [part])]) {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(Buffer.byteLength(text));
    digest.update(length).update(text);
  }
  return digest.digest("hex");
}
