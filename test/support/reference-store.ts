import { type EpochUs, epochMs, epochUs, fencingToken, toEpochMs } from "../../src/base/units.ts";
import { locationOf, type RecordAddress, type StreamAddress, streamLocationOf } from "../../src/domain/address.ts";
import { type Loss, withLoss } from "../../src/domain/loss.ts";
import { rowOfDecision } from "../../src/domain/operator/journal.ts";
import { isFinished, isPresent, type StoredRecord } from "../../src/domain/record.ts";
import { DEFAULT_FORMAT, type StoreFormat } from "../../src/domain/store-format.ts";
import type { Stream } from "../../src/domain/stream.ts";
import { reducedIfDue } from "../../src/domain/tombstone.ts";
import { recordNow, type TransitionContext } from "../../src/domain/transition-context.ts";
import { censusByList, matchesQuery } from "../../src/store/census.ts";
import { LazyInbox } from "../../src/store/inbox/access.ts";
import type {
  CensusPage,
  CensusQuery,
  IdempotencyStore,
  ListPage,
  ListQuery,
  StoreFormats,
  StoreStatus,
  Watch,
} from "../../src/store/port.ts";
import { type StreamTransition, type Transition, TransitionStore } from "../../src/store/transitions.ts";
import { Watchers } from "../../src/store/watchers.ts";
import type { Harness } from "../conformance/harness.ts";
import { ReferenceIndexes } from "./reference-indexes.ts";

interface Entry {
  readonly record: StoredRecord;
  /** Somebody asked to be woken when the attempt ends. */
  readonly waited: boolean;
}

/** The decide functions over a Map: the shortest store that can be right, and what the others are compared with. */
class ReferenceStore extends TransitionStore implements IdempotencyStore {
  readonly #entries = new Map<string, Entry>();
  readonly #streams = new Map<string, Stream>();
  readonly #watchers = new Watchers();
  readonly #nowUs: () => EpochUs;
  #lastToken = fencingToken(0n);
  #losses: readonly Loss[] = [];
  #format: StoreFormat = DEFAULT_FORMAT;
  readonly formats: StoreFormats = {
    current: () => this.#format,
    check: async () => ({ format: this.#format, oldSidecars: [] }),
    max: 3,
    upgrade: async () => {
      this.#format = 3;
    },
  };
  readonly indexes = new ReferenceIndexes(() => this.#nowUs());
  readonly inbox = new LazyInbox({ mayExist: () => false, load: () => Promise.reject(new Error("it has no inbox")) });

  constructor(deps: { readonly nowUs: () => EpochUs }) {
    super();
    this.#nowUs = deps.nowUs;
  }

  async lastTokenAt() {
    return epochMs(Number(this.#lastToken / 1000n));
  }

  shardOf(): string {
    return "reference";
  }

  async list(query: ListQuery): Promise<ListPage> {
    const moment = this.#moment();
    const found = [...this.#entries]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([id, { record }]) => {
        const now = recordNow(record, moment);
        if (id <= query.cursor || record.address.namespace !== query.namespace) return [];
        if (!isPresent(record, now) || isFinished(record) || !matchesQuery({ record, now }, query)) return [];
        return [{ id, seen: { record, now } }];
      });
    const page = found.slice(0, query.limit);
    return { records: page.map(({ seen }) => seen), next: found.length > page.length ? (page.at(-1)?.id ?? "") : "" };
  }

  census(query: CensusQuery): Promise<CensusPage> {
    return censusByList(this, query);
  }

  watch(at: RecordAddress, wake: () => void): Watch {
    return this.#watchers.add(locationOf(at).id, wake);
  }

  protected async stream<Outcome>(at: StreamAddress, { decide }: StreamTransition<Outcome>) {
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
    return { nowUs: this.#nowUs(), lastToken: this.#lastToken, losses: this.#losses };
  }

  protected async record<Outcome extends { readonly kind: string }>(
    at: RecordAddress,
    { decide, notifyWhenEnded }: Transition<Outcome>,
  ) {
    const { id, streamId } = locationOf(at);
    const before = this.#entries.get(id);
    const streamContext = streamId && { recordId: id, stream: this.#streams.get(streamId) };
    const moment = { ...this.#moment(), ...(streamContext && { streamContext }) };
    const decision = decide(reducedIfDue(before?.record, toEpochMs(moment.nowUs)), moment);
    const { outcome, write, lastToken, stream, duplicate, audit } = decision;
    const journal = rowOfDecision(decision, id);
    if (audit !== undefined) void this.indexes.audit(0, audit);
    if (journal !== undefined) {
      const { index, row } = journal;
      void this.indexes.add(index, 0, { row, replaces: row, same: row, rowsMax: Infinity });
    }
    if (lastToken !== undefined) this.#lastToken = lastToken;
    if (stream !== undefined && streamId !== undefined) this.#streams.set(streamId, stream);
    const left = write ?? before?.record;
    if (left === undefined) return outcome;
    const ended = write !== undefined && write.state !== "in_progress";
    const record = duplicate ? { ...left, duplicates: left.duplicates + 1 } : left;
    const waits = notifyWhenEnded === true && (outcome.kind === "in_progress" || outcome.kind === "found");
    this.#entries.set(id, { record, waited: waits || (!ended && (before?.waited ?? false)) });
    const lapsed = write?.state === "in_progress" && write.leaseUntil <= write.updatedAt;
    if ((ended || lapsed) && before?.waited) setImmediate(() => this.#watchers.wake(id));
    return outcome;
  }
}

export interface ReferenceHarness extends Harness {
  readonly store: ReferenceStore;
}

/** A reference store under its own clock; `fromUs` where it shares the start of another's. */
export async function openReference(fromUs: number = Date.now() * 1000): Promise<ReferenceHarness> {
  let nowUs = fromUs;
  const store = new ReferenceStore({ nowUs: () => epochUs(nowUs) });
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
