import { type EpochMs, type EpochUs, epochUs, fencingToken, toEpochMs } from "../../src/base/units.ts";
import { locationOf, type RecordAddress, type StreamAddress, streamLocationOf } from "../../src/domain/address.ts";
import { decideAdvance, type StreamDecision } from "../../src/domain/advance.ts";
import { type BeginCommand, decideBegin } from "../../src/domain/begin.ts";
import { type CheckpointCommand, decideCheckpoint } from "../../src/domain/checkpoint.ts";
import { type CompleteCommand, decideComplete } from "../../src/domain/complete.ts";
import { decideErase } from "../../src/domain/erase.ts";
import { decideForget, type ForgetCommand } from "../../src/domain/forget.ts";
import { decideGet, type GetOutcome } from "../../src/domain/get.ts";
import { type Loss, withLoss } from "../../src/domain/loss.ts";
import { type Decision, isFinished, isPresent, recordState, type StoredRecord } from "../../src/domain/record.ts";
import { decideRelease, type ReleaseCommand } from "../../src/domain/release.ts";
import { decideRenew, type RenewCommand } from "../../src/domain/renew.ts";
import { decideReset } from "../../src/domain/reset.ts";
import { decideResolve, type ResolveCommand } from "../../src/domain/resolve.ts";
import { streamStanding } from "../../src/domain/standing.ts";
import { LATEST_FORMAT, type StoreFormat } from "../../src/domain/store-format.ts";
import type { Stream } from "../../src/domain/stream.ts";
import { reducedIfDue } from "../../src/domain/tombstone.ts";
import { recordNow, type TransitionContext } from "../../src/domain/transition-context.ts";
import { censusByList } from "../../src/store/census.ts";
import type { StoreFormats } from "../../src/store/format-port.ts";
import { LazyInbox } from "../../src/store/inbox/access.ts";
import type {
  CensusPage,
  CensusQuery,
  IdempotencyStore,
  ListPage,
  ListQuery,
  SequenceStore,
  StoreCall,
  StoreCallOptions,
  StoreStatus,
  Watch,
} from "../../src/store/port.ts";
import type { Harness } from "../conformance/harness.ts";
import { ReferenceIndexes } from "./reference-indexes.ts";

interface Entry {
  readonly record: StoredRecord;
  /** Somebody asked to be woken when the attempt ends. */
  readonly waited: boolean;
}

/** The decide functions over a Map: the shortest store that can be right, and what the others are compared with. */
class ReferenceStore implements IdempotencyStore {
  readonly #entries = new Map<string, Entry>();
  readonly #streams = new Map<string, Stream>();
  readonly #watches = new Map<string, Set<() => void>>();
  readonly #nowUs: () => EpochUs;
  #lastToken = fencingToken(0n);
  #losses: readonly Loss[] = [];
  #format: StoreFormat;
  readonly formats: StoreFormats = {
    current: () => this.#format,
    check: async () => ({ format: this.#format, oldSidecars: [] }),
    upgrade: async () => {
      this.#format = LATEST_FORMAT;
    },
  };
  readonly indexes = new ReferenceIndexes(() => this.#nowUs());
  readonly inbox = new LazyInbox({ mayExist: () => false, load: () => Promise.reject(new Error("it has no inbox")) });

  constructor(deps: { readonly nowUs: () => EpochUs; readonly format: StoreFormat }) {
    this.#format = deps.format;
    this.#nowUs = deps.nowUs;
  }

  shardOf(): string {
    return "reference";
  }

  async begin(at: RecordAddress, command: BeginCommand, options: StoreCallOptions = {}) {
    const outcome = this.#apply(at, (record, moment) => {
      const decision = decideBegin(record, at, command, moment);
      return options.isRepeat ? { ...decision, duplicate: false } : decision;
    });
    if (outcome.kind === "in_progress" && options.notifyWhenEnded) this.#mark(at);
    return outcome;
  }

  async complete(at: RecordAddress, command: CompleteCommand) {
    return this.#apply(at, (record, moment) => decideComplete(record, at, command, moment));
  }

  beginMany(asks: ReadonlyArray<StoreCall<BeginCommand>>) {
    return Promise.allSettled(asks.map(({ at, command }) => this.begin(at, command)));
  }

  completeMany(asks: ReadonlyArray<StoreCall<CompleteCommand>>) {
    return Promise.allSettled(asks.map(({ at, command }) => this.complete(at, command)));
  }

  async renew(at: RecordAddress, command: RenewCommand) {
    return this.#apply(at, (record, moment) => decideRenew(record, command, moment));
  }

  async checkpoint(at: RecordAddress, command: CheckpointCommand) {
    return this.#apply(at, (record, moment) => decideCheckpoint(record, command, moment));
  }

  async release(at: RecordAddress, command: ReleaseCommand) {
    return this.#apply(at, (record, moment) => decideRelease(record, command, moment));
  }

  async resolve(at: RecordAddress, command: ResolveCommand) {
    return this.#apply(at, (record, moment) => decideResolve(record, command, moment));
  }

  async forget(at: RecordAddress, command: ForgetCommand) {
    return this.#apply(at, (record, moment) => decideForget(record, command, moment));
  }

  async erase(at: RecordAddress) {
    return this.#apply(at, decideErase);
  }

  async get(at: RecordAddress, options: StoreCallOptions = {}): Promise<GetOutcome> {
    const outcome = decideGet(reducedIfDue(this.recordAt(at), toEpochMs(this.#nowUs())), this.#moment());
    if (outcome.kind === "found" && options.notifyWhenEnded) this.#mark(at);
    return outcome;
  }

  async list(query: ListQuery): Promise<ListPage> {
    const moment = this.#moment();
    const found = [...this.#entries]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([id, { record }]) => {
        const now = recordNow(record, moment);
        if (id <= query.cursor || record.address.namespace !== query.namespace) return [];
        if (!isPresent(record, now) || isFinished(record) || now - record.updatedAt < query.olderThan) return [];
        if (query.accepts?.(record) === false) return [];
        const state = recordState(record, now);
        if (query.states.size > 0 && (state === undefined || !query.states.has(state))) return [];
        return [{ id, seen: { record, now } }];
      });
    const page = found.slice(0, query.limit);
    return { records: page.map(({ seen }) => seen), next: found.length > page.length ? (page.at(-1)?.id ?? "") : "" };
  }

  census(query: CensusQuery): Promise<CensusPage> {
    return censusByList(this, query);
  }

  watch(at: RecordAddress, wake: () => void): Watch {
    const { id } = locationOf(at);
    const watchers = this.#watches.get(id) ?? new Set();
    this.#watches.set(id, watchers.add(wake));
    return { close: () => watchers.delete(wake) };
  }

  readonly sequences: SequenceStore = {
    advance: async (at, command) => this.#applyStream(at, (stream, now) => decideAdvance(stream, command, now)),
    reset: async (at, command) => this.#applyStream(at, (stream, now) => decideReset(stream, command, now)),
    read: async (at) => this.#applyStream(at, (stream, now) => ({ outcome: streamStanding(stream, now) })),
  };

  #applyStream<Outcome>(
    at: StreamAddress,
    decide: (stream: Stream | undefined, now: EpochMs) => StreamDecision<Outcome>,
  ): Outcome {
    const { id } = streamLocationOf(at);
    const { outcome, stream, audit } = decide(this.#streams.get(id), toEpochMs(this.#nowUs()));
    if (stream !== undefined) this.#streams.set(id, stream);
    if (audit !== undefined) void this.indexes.audit(0, audit);
    return outcome;
  }

  status(): StoreStatus {
    const nothing = { shards: [], warnings: [], gaps: [] };
    return { kind: "embedded", serving: true, reason: "", durability: "none", ...nothing };
  }

  async close(): Promise<void> {}

  recordAt(at: RecordAddress): StoredRecord | undefined {
    return this.#entries.get(locationOf(at).id)?.record;
  }

  lose(at: RecordAddress): void {
    this.#entries.delete(locationOf(at).id);
  }

  noticeLoss(from: number): void {
    const to = epochUs(Math.max(this.#nowUs(), Number(this.#lastToken)));
    this.#losses = withLoss(this.#losses, { from: epochUs(from * 1000), to, what: "a test took it" });
  }

  putStream(at: StreamAddress, stream: Stream | undefined): void {
    const { id } = streamLocationOf(at);
    if (stream === undefined) this.#streams.delete(id);
    else this.#streams.set(id, stream);
  }

  #moment(): TransitionContext {
    return { nowUs: this.#nowUs(), lastToken: this.#lastToken, losses: this.#losses, format: this.#format };
  }

  #apply<Outcome>(
    at: RecordAddress,
    decide: (record: StoredRecord | undefined, moment: TransitionContext) => Decision<Outcome>,
  ): Outcome {
    const { id, streamId } = locationOf(at);
    const before = this.#entries.get(id);
    const streamContext = streamId && { recordId: id, stream: this.#streams.get(streamId) };
    const moment = { ...this.#moment(), ...(streamContext && { streamContext }) };
    const { outcome, write, lastToken, stream, duplicate, audit } = decide(
      reducedIfDue(before?.record, toEpochMs(moment.nowUs)),
      moment,
    );
    if (audit !== undefined) void this.indexes.audit(0, audit);
    if (lastToken !== undefined) this.#lastToken = lastToken;
    if (stream !== undefined && streamId !== undefined) this.#streams.set(streamId, stream);
    const left = write ?? before?.record;
    if (left === undefined) return outcome;
    const ended = write !== undefined && write.state !== "in_progress";
    const record = duplicate ? { ...left, duplicates: left.duplicates + 1 } : left;
    this.#entries.set(id, { record, waited: !ended && (before?.waited ?? false) });
    const lapsed = write?.state === "in_progress" && write.leaseUntil <= write.updatedAt;
    if ((ended || lapsed) && before?.waited) for (const wake of this.#watches.get(id) ?? []) setImmediate(wake);
    return outcome;
  }

  #mark(at: RecordAddress): void {
    const { id } = locationOf(at);
    const entry = this.#entries.get(id);
    if (entry !== undefined) this.#entries.set(id, { ...entry, waited: true });
  }
}

export interface ReferenceHarness extends Harness {
  readonly store: ReferenceStore;
}

/** A reference store under its own clock; `fromUs` where it shares the start of another's. */
export async function openReference(
  fromUs: number = Date.now() * 1000,
  format: StoreFormat = LATEST_FORMAT,
): Promise<ReferenceHarness> {
  let nowUs = fromUs;
  const store = new ReferenceStore({ nowUs: () => epochUs(nowUs), format });
  return {
    store,
    nowUs: () => nowUs,
    advance: async (ms) => {
      nowUs += ms * 1000;
    },
    lose: async (at) => store.lose(at),
    noticeLoss: async (from) => store.noticeLoss(from),
    putStream: async (at, stream) => store.putStream(at, stream),
    close: () => store.close(),
  };
}
