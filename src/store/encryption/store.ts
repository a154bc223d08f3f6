/** Wraps a store so that results, checkpoint data and events are encrypted in it. Copies bypass it and need no key. */
import { type Clock, systemClock } from "../../base/clock.ts";
import { OncewardError } from "../../base/errors.ts";
import type { EpochMs } from "../../base/units.ts";
import type { EncryptionKeys } from "../../config/encryption/key-file.ts";
import type { RecordAddress } from "../../domain/address.ts";
import type { BeginCommand, BeginOutcome } from "../../domain/begin.ts";
import { type CompleteCommand, type CompleteOutcome, resultDiffers } from "../../domain/complete.ts";
import { isFinished, type StoredRecord } from "../../domain/record.ts";
import type { StoredResult } from "../../domain/result.ts";
import type { IdempotencyStore, StoreCall, Warning } from "../port.ts";
import { encryptedInbox } from "./inbox.ts";
import { MissingKeys } from "./missing-keys.ts";
import { decryptRecord, encryptCheckpointData, encryptResult } from "./records.ts";

type Outcome = { readonly kind: string; readonly record?: StoredRecord };

/** Every method is listed, so that a new one does not compile until it is wrapped or passed through. */
export function encryptedStore(
  store: IdempotencyStore,
  file: EncryptionKeys,
  startedAt: EpochMs,
  clock: Pick<Clock, "now"> = systemClock,
): IdempotencyStore {
  const missing = new MissingKeys(clock);
  const keys = { ...file, onMissing: missing.note };
  const keyIds = { loaded: [...keys.byId.keys()], current: keys.currentId };
  const encrypts = keys.currentId !== "";
  const warnings = encrypts ? [] : [notEncrypted(startedAt)];
  const withResult = <C extends { readonly result: StoredResult | undefined }>(at: RecordAddress, command: C): C =>
    encrypts && command.result ? { ...command, result: encryptResult(keys, at, command.result) } : command;
  return {
    begin: async (at, command, options) => begun(store, keys, { at, command }, await store.begin(at, command, options)),
    beginMany: async (calls) =>
      afterEach(calls, await store.beginMany(calls), (call, outcome) => begun(store, keys, call, outcome)),
    complete: async (at, command) => completed(keys, command, await store.complete(at, withResult(at, command))),
    async completeMany(calls) {
      const outcomes = await store.completeMany(
        calls.map(({ at, command }) => ({ at, command: withResult(at, command) })),
      );
      return afterEach(calls, outcomes, ({ command }, outcome) => completed(keys, command, outcome));
    },
    checkpoint: (at, command) =>
      store.checkpoint(at, encrypts ? { ...command, data: encryptCheckpointData(keys, at, command.data) } : command),
    get: async (at, options) => decrypted(keys, await store.get(at, options)),
    resolve: async (at, command) => described(keys, await store.resolve(at, withResult(at, command))),
    forget: async (at, command) => described(keys, await store.forget(at, command)),
    erase: async (at) => described(keys, await store.erase(at)),
    async list(query) {
      const { records, next } = await store.list(query);
      // A list raises no warning: it may cover the namespaces of a team with other keys.
      return { records: records.map(({ record, now }) => ({ record: readablePart(file, record), now })), next };
    },
    inbox: {
      open: async () => encryptedInbox(await store.inbox.open(), keys),
      find: async () => store.inbox.find().then((inbox) => inbox && encryptedInbox(inbox, keys)),
      hasSource: (source) => store.inbox.hasSource(source),
      ownBacklogs: () => store.inbox.ownBacklogs(),
    },
    status() {
      const status = store.status();
      return { ...status, keyIds, warnings: [...status.warnings, ...warnings, ...missing.warnings()] };
    },
    renew: (at, command) => store.renew(at, command),
    release: (at, command) => store.release(at, command),
    keep: (at) => store.keep(at),
    keepResult: (at, forMs) => store.keepResult(at, forMs),
    sequences: store.sequences,
    indexes: store.indexes,
    formats: store.formats,
    lastTokenAt: () => store.lastTokenAt(),
    census: (query) => store.census(query),
    watch: (at, wake) => store.watch(at, wake),
    shardOf: (at) => store.shardOf(at),
    ...(store.firstLeases && { firstLeases: store.firstLeases.bind(store) }),
    ...(store.whenResumed && { whenResumed: store.whenResumed.bind(store) }),
    ...(store.lossConfirmation && { lossConfirmation: store.lossConfirmation }),
    ...(store.own && { own: store.own }),
    close: () => store.close(),
  };
}

export function notEncrypted(since: EpochMs): Warning {
  const message =
    "new results and events are stored as plain text: once every sidecar has the key file, run " +
    "onceward upgrade --format 3 and set ONCEWARD_ENCRYPTION_KEY_ID";
  return { code: "NOT_ENCRYPTED", message, since };
}

function decrypted<O extends Outcome>(keys: EncryptionKeys, outcome: O): O {
  return outcome.record === undefined ? outcome : { ...outcome, record: decryptRecord(keys, outcome.record) };
}

/** For a call that must succeed without the key. Its response leaves out the content that cannot be decrypted. */
function described<O extends Outcome>(keys: EncryptionKeys, outcome: O): O {
  return outcome.record === undefined ? outcome : { ...outcome, record: readablePart(keys, outcome.record) };
}

function readablePart<R extends StoredRecord>(keys: EncryptionKeys, stored: R): R {
  const record = decryptRecord(keys, stored);
  return record.unreadable === undefined ? record : { ...record, unreadable: undefined };
}

/** An attempt must not run without its checkpoint, because it would repeat the steps that earlier attempts finished. */
async function begun(
  store: IdempotencyStore,
  keys: EncryptionKeys,
  { at, command }: StoreCall<BeginCommand>,
  stored: BeginOutcome,
): Promise<BeginOutcome> {
  const outcome = decrypted(keys, stored);
  const error = "record" in outcome ? outcome.record.unreadable : undefined;
  if (error === undefined) return outcome;
  if (outcome.kind === "replay" || outcome.kind === "unresolved") throw error.asNotStored();
  if (outcome.kind !== "started") return outcome;
  // A resumed attempt may be running, because a sidecar with the key may have responded to the first try.
  if (outcome.resumed) throw error;
  // The store's own error is not passed on, because `fail_open` would then run the effect.
  const released = await store
    .release(at, { token: outcome.record.token, retention: command.retention })
    .catch(() => {});
  throw released === undefined ? error : error.asNotStored();
}

/** Equal results have different ciphertexts, so the store cannot compare them. */
function completed(keys: EncryptionKeys, command: CompleteCommand, outcome: CompleteOutcome): CompleteOutcome {
  if (outcome.kind === "not_found" || outcome.kind === "fenced" || !isFinished(outcome.record)) {
    return described(keys, outcome);
  }
  const own = { ...outcome.record, result: command.result };
  if (outcome.kind !== "already_stored") return { ...outcome, record: own };
  const record = decryptRecord(keys, outcome.record);
  if (record.unreadable === undefined) return { ...outcome, record, differs: resultDiffers(record, command) };
  if (record.state === command.kind) return { ...outcome, record: own, differs: false };
  return { ...outcome, record: { ...record, unreadable: undefined }, differs: true };
}

function afterEach<Call, O>(
  calls: readonly Call[],
  settled: ReadonlyArray<PromiseSettledResult<O>>,
  then: (call: Call, outcome: O) => O | Promise<O>,
): Promise<PromiseSettledResult<O>[]> {
  return Promise.allSettled(
    calls.map(async (call, n) => {
      const one = settled[n];
      if (one?.status === "fulfilled") return then(call, one.value);
      throw one?.reason ?? new OncewardError("INTERNAL", "the store returned no outcome for an item");
    }),
  );
}
