import { invariant } from "../../../base/assert.ts";
import { epochMs, type Slot } from "../../../base/units.ts";
import { type Entry, eventIdIn, type InboxQueue, type InboxSource } from "../../../domain/inbox/entry.ts";
import { CHUNK_BYTES, type EventHead, type NewEvent } from "../../../domain/inbox/event.ts";
import type { FormatRange } from "../../../domain/store-format.ts";
import { unpackHead } from "../../format/event-head.ts";
import type { LoadedInbox } from "../../inbox/access.ts";
import { type IndexRange, type IndexRow, readEntryPage, readEventPage } from "../../inbox/page.ts";
import type {
  AddOptions,
  EntrySet,
  EraseEventOutcome,
  Retention,
  Selection,
  StepOutcome,
  StepRequest,
} from "../../inbox-port.ts";
import type { Argument } from "../../redis-client/encoded.ts";
import { ScriptLoader, scriptOf } from "../../redis-client/script.ts";
import type { ShardSet } from "../shards/shard-set.ts";
import { Adder, type Destination } from "./add.ts";
import { type ChecksDeps, InboxChecks } from "./checks.ts";
import { inboxSlot, SourceKeys } from "./keys.ts";
import { type InboxScripts, InboxShard } from "./shard.ts";
import { readSources, trimNamespace } from "./status.ts";

/** What `step.lua` says under Returns. */
type StepReply = readonly [now: number, claim: number, nextInMs: number, applied: Buffer, claimed: readonly Buffer[]];

interface RedisInboxDeps extends ChecksDeps {
  /** Replaces `scripts/lib/clock.lua`, for tests that move the clock. */
  readonly clockSnippet?: string;
  readonly formatRange?: FormatRange;
}

/** The inbox on Redis. A namespace's inbox lives in one slot, and uses the connection of that slot's shard. */
export class RedisInbox implements LoadedInbox {
  readonly #shardSet: ShardSet;
  /** In the table's order. */
  readonly #shards: readonly InboxShard[];
  readonly #checks: InboxChecks;
  readonly #adder = new Adder();

  constructor(shardSet: ShardSet, deps: RedisInboxDeps) {
    const scripts = readInboxScripts(deps.clockSnippet, deps.formatRange);
    this.#shardSet = shardSet;
    this.#shards = shardSet.all.map((shard) => new InboxShard(shard, { scripts, stamp: shardSet.table.stamp }));
    this.#checks = new InboxChecks(this.#shards, deps);
  }

  async add(at: InboxSource, event: NewEvent, options: AddOptions) {
    return this.#adder.add(this.#destination(at, options, ""), event);
  }

  async replay(at: InboxSource, eventId: string, options: AddOptions & { readonly run: string }) {
    return this.#adder.replay(this.#destination(at, options, options.run), eventId);
  }

  async step(queue: InboxQueue, request: StepRequest): Promise<StepOutcome> {
    const { results, count, probe, retriesFirst, ratePerSecond } = request;
    const order = probe ? "probe" : retriesFirst ? "retries" : "";
    const { shard, keys } = this.#locate(queue);
    const scriptKeys = [
      keys.counts,
      keys.events,
      keys.kept,
      ...keys.queueForScript(queue.target),
      keys.rate(queue.target),
    ];
    scriptKeys.push(keys.pause(queue.target));
    const args: Argument[] = [count, order, ratePerSecond === undefined ? 0 : 1e6 / ratePerSecond];
    for (const result of results) {
      if (result.kind === "done") scriptKeys.push(keys.head(eventIdIn(result.entry)));
      const claim = "claim" in result ? (result.claim ?? "") : "";
      args.push(result.kind, result.entry, claim, result.kind === "later" ? Math.ceil(result.delayMs * 1000) : 0);
    }
    const [now, claim, nextInMs, applied, claimed] = (await shard.run("step", scriptKeys, args)) as StepReply;
    const entries = claimed.map(String);
    const heads = await shard.heads(keys, entries);
    return {
      claims: entries.map((entry, n) => ({ entry, claim, head: heads[n] })),
      applied: Array.from(String(applied), (flag) => flag === "1"),
      nextInMs: nextInMs < 0 ? undefined : nextInMs,
      now: epochMs(now),
    };
  }

  async setPaused(queue: InboxQueue, isPaused: boolean) {
    const { shard, keys } = this.#locate(queue);
    const scriptKeys = [keys.queues, keys.pause(queue.target), shard.shard.keys.copying, shard.shard.keys.changed];
    return (await shard.run("pause", scriptKeys, [`${queue.target} ${queue.source}`, Number(isPaused)])) === 1;
  }

  async list(queue: InboxQueue, set: EntrySet, selection: Selection) {
    const { shard, keys } = this.#locate(queue);
    const { line, dead, parked } = keys.queue(queue.target);
    const rows = async (range: IndexRange): Promise<IndexRow[]> => {
      if (set === "dead" || set === "parked") {
        return (await members(shard, set === "dead" ? dead : parked, range)).map((entry) => ({ entry, state: set }));
      }
      const [entries, parkedEntries] = await Promise.all([members(shard, line, range), members(shard, parked, range)]);
      const isParked = new Set(parkedEntries);
      return entries.map((entry) => ({ entry, state: isParked.has(entry) ? "parked" : "waiting" }));
    };
    return readEntryPage({ rows, heads: (entries) => shard.heads(keys, entries) }, set, selection);
  }

  async events(at: InboxSource, selection: Selection) {
    const { shard, keys } = this.#locate(at);
    const positions = (range: IndexRange) => members(shard, keys.events, range);
    return readEventPage({ positions, heads: (entries) => shard.heads(keys, entries) }, selection);
  }

  async head(at: InboxSource, eventId: string) {
    const { shard, keys } = this.#locate(at);
    return unpackHead(await shard.get(keys.head(eventId)));
  }

  async chunk(at: InboxSource, { uploadId, payloadBytes }: EventHead, index: number) {
    const { shard, keys } = this.#locate(at);
    return (await shard.get(keys.chunk(uploadId, index), Math.min(payloadBytes, CHUNK_BYTES))) ?? undefined;
  }

  async erase(at: InboxSource, eventId: string): Promise<EraseEventOutcome> {
    const { shard, keys } = this.#locate(at);
    const head = await this.head(at, eventId);
    if (head === undefined) return "missing";
    const chunks = keys.chunks(head);
    const reply = await shard.run(
      "erase",
      [keys.counts, keys.head(eventId), ...chunks],
      [head.uploadId, chunks.length],
    );
    return String(reply) as EraseEventOutcome; // what `erase.lua` says under Returns
  }

  async sources(namespace: string) {
    return readSources(this.#shardOf(inboxSlot(namespace)), namespace);
  }

  async trim(namespace: string, retention: ReadonlyMap<string, Retention>) {
    return trimNamespace(this.#shardOf(inboxSlot(namespace)), namespace, retention);
  }

  monitor(): Promise<void> {
    return this.#checks.start();
  }

  health() {
    return this.#checks.health();
  }

  async close(): Promise<void> {
    this.#checks.close();
  }

  /** @throws SHARD_TABLE_CHANGED while any shard has another table's stamp. */
  #shardOf(slot: Slot): InboxShard {
    const owner = this.#shardSet.shardOf(slot);
    const shard = this.#shards.find((one) => one.shard === owner);
    invariant(shard !== undefined, "the inbox knows every shard");
    return shard;
  }

  #locate(at: InboxSource): Pick<Destination, "shard" | "keys"> {
    const shard = this.#shardOf(inboxSlot(at.namespace));
    return { shard, keys: new SourceKeys(at, shard.shard.keys) };
  }

  #destination(at: InboxSource, { targets, limits, order, withoutEntries }: AddOptions, run: string): Destination {
    return { ...this.#locate(at), targets: [...new Set(targets)], limits, order, withoutEntries, run };
  }
}

function members(shard: InboxShard, key: string, { after, before, limit }: IndexRange): Promise<Entry[]> {
  return shard.range(key, `(${after}`, `(${before}`, "BYLEX", "LIMIT", 0, limit);
}

export function readInboxScripts(clockSnippet: string | undefined, formats?: FormatRange): InboxScripts {
  const lua = new ScriptLoader(new URL("../scripts/", import.meta.url), clockSnippet, formats);
  const read = (name: keyof InboxScripts) => scriptOf(lua.composed(`inbox/${name}.lua`));
  return {
    add: read("add"),
    step: read("step"),
    status: read("status"),
    trim: read("trim"),
    erase: read("erase"),
    pause: read("pause"),
  };
}
