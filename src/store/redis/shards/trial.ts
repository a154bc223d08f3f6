/** Finds out whether a call would work, by running one effect on reserved keys: see `scripts/upkeep/trial.lua`. */
import { durationMs, fencingToken, slot } from "../../../base/units.ts";
import { ID_LENGTH } from "../../../domain/address.ts";
import { type BeginCommand, newAttempt } from "../../../domain/begin.ts";
import type { CompleteCommand } from "../../../domain/complete.ts";
import { DEFAULT_FORMAT } from "../../../domain/store-format.ts";
import { type Connection, refusalIn } from "../../redis-client/connection.ts";
import type { Argument } from "../../redis-client/encoded.ts";
import { Refusal } from "../../redis-client/refusal.ts";
import { completeArguments, NO_INSTANT, NO_TOKEN, renewArguments, writeBegin } from "../scripts/arguments.ts";
import { type ShardKeys, TOKEN_BYTES } from "../scripts/keys.ts";
import type { StoreScripts } from "../scripts/load.ts";

/** No address has this id, because ids are hashes. */
const LOCATION = { slot: slot(0), id: "A".repeat(ID_LENGTH) };
/** It is ahead of the clock until the year 2112, so the token of the trial's attempt is known in advance. */
const LAST_TOKEN = 2n ** 52n;
const STAMP_BYTES = 16;
/** The keys that must always be declared: the header, the record, the last writes and the index. */
const NEEDED_KEYS = 4;
const MINUTE = durationMs(60_000);

function trialArguments(): readonly Argument[] {
  const retention = { result: MINUTE, tombstone: MINUTE, unfinished: MINUTE, unresolved: MINUTE, compact: false };
  const common = { token: fencingToken(LAST_TOKEN + 1n), leaseMs: MINUTE, retentionMs: MINUTE, retention };
  const begin: BeginCommand = {
    ...common,
    fingerprints: [],
    attemptId: "trial",
    owner: "",
    traceparent: "",
    lapsePolicy: "hold",
    maxAttempts: 0,
    retryWindowMs: durationMs(0),
    ordering: undefined,
  };
  const complete: CompleteCommand = {
    ...common,
    kind: "succeeded",
    result: undefined,
    error: "",
    retryAfterMs: MINUTE,
    backoff: { base: MINUTE, cap: MINUTE },
    jitter: 0,
  };
  const first = newAttempt(
    { namespace: "trial", operation: "", stream: "", key: "trial" },
    begin,
    NO_TOKEN,
    NO_INSTANT,
  );
  const beginArguments: Buffer[] = [];
  const add = (bytes: Uint8Array, end?: number) => void beginArguments.push(Buffer.from(bytes.subarray(0, end)));
  writeBegin({ bytes: add, bytesOf: add }, first, begin, {});
  const header = Buffer.alloc(STAMP_BYTES + TOKEN_BYTES);
  header.writeUInt8(DEFAULT_FORMAT - 1, STAMP_BYTES - 1); // see format/stamps.ts
  header.writeBigUInt64BE(LAST_TOKEN, STAMP_BYTES);
  const calls = [
    beginArguments,
    renewArguments({ ...common, leaseTotalMs: MINUTE }),
    completeArguments(complete, LOCATION.id),
  ];
  return [header, Buffer.alloc(STAMP_BYTES + 3 * TOKEN_BYTES + 1), ...calls.flatMap((args) => [args.length, ...args])];
}

/** The script needs the first keys, and derives the others from their names. */
function trialKeys(keys: ShardKeys): readonly string[] {
  const own = (name: string) => keys.fixed(`onceward:trial:${name}`);
  const others = ["tokens", "unfinished", "copying", "compact", "losses"].map(own);
  return [own("header"), keys.record(LOCATION), ...others, keys.body(LOCATION)];
}

/**
 * Why the server would reject a call that starts and completes an effect; undefined if it would not.
 * @throws if the server does not respond
 */
export async function runTrial(
  connection: Connection,
  { keys, scripts }: { readonly keys: ShardKeys; readonly scripts: StoreScripts },
): Promise<Refusal | undefined> {
  const run = (declared: readonly string[]) => connection.run(scripts.trial, declared, trialArguments());
  try {
    // Declaring every key costs up to 15% more CPU, so it is done only if the trial fails otherwise.
    const undeclared = keys.isLane ? [] : await run(trialKeys(keys).slice(0, NEEDED_KEYS)).catch(refusedOnly);
    connection.allowsUndeclaredKeys = !Array.isArray(undeclared);
    if (connection.allowsUndeclaredKeys) return undefined;
    const reply = await run(trialKeys(keys));
    if (!Array.isArray(reply)) return undefined;
    const [error = "", command = ""] = reply.map(String);
    const refusal = refusalIn(connection.refused(error));
    if (refusal?.isTransient) return refusal;
    return cannotRun(refusal?.code ?? "ERR", `${command === "" ? "they fail" : `it rejects ${command}`} (${error})`);
  } catch (fault) {
    const refusal = refusalIn(fault);
    if (refusal === undefined) throw fault;
    if (refusal.isTransient || refusal.isUnsupported) return refusal;
    return cannotRun(refusal.code, `it rejects EVALSHA or SCRIPT LOAD: ${refusal.message}`);
  }
}

/** A server may also reject the whole script. That counts like a rejection that the script returns. */
function refusedOnly(fault: unknown): unknown[] {
  if (refusalIn(fault) === undefined) throw fault;
  return [];
}

function cannotRun(code: string, why: string): Refusal {
  const fix = "Use Redis 6.2 or later, or Valkey, and allow the commands in docs/reference/redis.md#acl-permissions";
  return new Refusal(code, `Redis cannot run onceward's scripts: ${why}. ${fix}`, { isUnsupported: true });
}
