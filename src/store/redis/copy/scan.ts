/** Finds the keys of a Redis source, by scanning its servers or from its sets of changed keys. */
import { hash } from "node:crypto";
import { uniqueId } from "../../../base/random.ts";
import type { Item } from "../../copy/items.ts";
import { CopyInterrupted, emptySurvey, type Page, type Survey, unknownKey } from "../../copy/port.ts";
import type { IndexName } from "../../indexes/port.ts";
import { isStoreKey, type KeyKind, kindOf } from "./key-kinds.ts";
import { type FoundKey, readInbox, readIndex, readRecordKeys, readStreamKeys, unpackCounts } from "./read.ts";
import type { Server } from "./server.ts";
import type { CopyShard, RedisSide } from "./side.ts";
import { readBuckets } from "./tombstones.ts";

/**
 * Streams, records and buckets each have a scan. Buckets come last, because a record that expires before its scan
 * reaches it is then found in its bucket. The first scan sees all keys, so that it finds an inbox or index that has
 * appeared between the survey and the recording of changes.
 */
const PASSES = [
  { pattern: "*", wanted: "stream" },
  { pattern: "{ow????}r*", wanted: "record" },
  { pattern: "{ow????}t*", wanted: "bucket" },
] as const;
/** Buckets that are read to estimate the number of compact tombstones. */
const SAMPLE_BUCKETS = 200;

const BUCKETS_PER_PAGE = 50;
const READ_LATER: readonly KeyKind[] = ["queues", "index", "journal"];
/** What `scripts/indexes/journal.lua` records as a change. */
const NEW_ROW = /^(?:\{ow\d{4}\})?onceward:index:(journal:\S+) (.*)$/s;

interface ShardKey extends FoundKey {
  readonly kind: KeyKind;
  readonly shard: CopyShard;
}

interface ScanPosition {
  readonly pass: number;
  /** The shards that this pass has finished. */
  readonly done: readonly string[];
  /** The server for which the cursor is valid. */
  readonly server: string;
  readonly cursor: string;
}

export class KeyFinder {
  readonly #side: RedisSide;
  /** The keys that are read after the records. There are a few for each namespace. */
  readonly #rest = new Map<string, ShardKey>();
  /** Stands for the run of a server that does not report it, whose cursors are valid only for these connections. */
  readonly #unknownRun = uniqueId();

  constructor(side: RedisSide) {
    this.#side = side;
  }

  async survey(onProgress: (seen: number) => void): Promise<Survey> {
    const survey = emptySurvey();
    const buckets = { all: 0, sampled: 0, tombstones: 0 };
    let seen = 0;
    for (const [server, shards] of this.#side.byServer) {
      const identity = await this.#identify(server);
      for await (const keys of server.allKeys()) {
        for (const { kind, key, shard } of this.#classify(server, keys)) {
          if (kind === "record") survey.records += 1;
          else if (kind === "stream") survey.streams += 1;
          else if (kind === "event") survey.events += 1;
          else if (kind === "journal") survey.journalRows += Number(await server.sendIfAllowed("zcard", key)) || 0;
          else if (kind === "bucket" && ++buckets.all <= SAMPLE_BUCKETS) {
            buckets.sampled += 1;
            buckets.tombstones += (await readBuckets(shard, [key])).length;
          } else if (kind === "counts") {
            const { backlogBytes, keptBytes } = unpackCounts(await server.send("get", key));
            survey.inboxBytes += backlogBytes + keptBytes;
          }
        }
        seen += keys.length;
        onProgress(seen);
      }
      await this.#requireUnchanged(shards, identity);
    }
    survey.records += Math.round((buckets.all * buckets.tombstones) / Math.max(1, buckets.sampled));
    return survey;
  }

  async *scan(from: string): AsyncGenerator<Page> {
    let at: ScanPosition = from === "" ? { pass: 0, done: [], server: "", cursor: "0" } : JSON.parse(from);
    for (const [pass, { pattern, wanted }] of PASSES.entries()) {
      if (pass < at.pass) continue;
      if (pass > at.pass) at = { pass, done: [], server: "", cursor: "0" };
      for (const [server, shards] of this.#side.byServer) {
        const names = shards.map(({ name }) => name).filter((name) => !at.done.includes(name));
        if (names.length === 0) continue;
        const identity = await this.#identify(server);
        let cursor = at.server === identity ? at.cursor : "0";
        do {
          const step = await server.scan(cursor, pattern);
          cursor = step.cursor;
          const found = this.#classify(server, step.keys).filter(({ kind }) => kind === wanted);
          yield* this.#read(found, false);
          if (cursor === "0") await this.#requireUnchanged(shards, identity);
          at = { pass, done: cursor === "0" ? [...at.done, ...names] : at.done, server: identity, cursor };
          if (step.keys.length > 0 || cursor === "0") yield { items: [], position: JSON.stringify(at) };
        } while (cursor !== "0");
      }
    }
  }

  /**
   * A changed tombstone is read through the key of its record.
   * @param changes keys, or the key of a journal with a space and a new row
   */
  async *readChanged(server: Server, changes: readonly string[]): AsyncGenerator<Page> {
    const keys: string[] = [];
    const rows: Item[] = [];
    for (const change of changes) {
      const [, index, row] = NEW_ROW.exec(change) ?? [];
      if (index === undefined || row === undefined) keys.push(change);
      else rows.push({ kind: "row", index: index as IndexName, row }); // as the pattern shows
    }
    const found = this.#classify(server, keys).filter(({ kind }) => kind !== "bucket");
    yield* this.#read(found, true);
    if (rows.length > 0) yield { items: rows };
  }

  async *#read(found: readonly ShardKey[], isChange: boolean): AsyncGenerator<Page> {
    for (const [shard, all] of Map.groupBy(found, (one) => one.shard)) {
      const { stream = [], record = [], bucket = [] } = Object.groupBy(all, ({ kind }) => kind);
      yield* readStreamKeys(shard, stream);
      yield* readRecordKeys(this.#side, shard, { found: record, isChange });
      for (let at = 0; at < bucket.length; at += BUCKETS_PER_PAGE) {
        const keys = bucket.slice(at, at + BUCKETS_PER_PAGE).map(({ key }) => key);
        yield { items: await readBuckets(shard, keys) };
      }
    }
  }

  async *readRest(): AsyncGenerator<Page> {
    for (const found of this.#rest.values()) {
      if (found.kind === "queues") yield* readInbox(this.#side, found.name);
      else if (found.kind === "index") yield* readIndex(found.shard, found);
    }
  }

  async *readJournal(): AsyncGenerator<Page> {
    for (const found of this.#rest.values()) if (found.kind === "journal") yield* readIndex(found.shard, found);
  }

  /** Also keeps the keys that are read last. @throws {CopyError} for an unknown key. */
  #classify(server: Server, keys: readonly string[]): ShardKey[] {
    const side = this.#side;
    return keys.filter(isStoreKey).map((key) => {
      const shard = side.shardOfKey(key, server);
      const kind = kindOf(key, side.isCluster);
      if (shard === undefined || kind === undefined) throw unknownKey(side.name, key);
      const found = { ...kind, key, shard };
      if (READ_LATER.includes(found.kind)) this.#rest.set(`${shard.name} ${key}`, found);
      return found;
    });
  }

  /** Changes when a cursor becomes invalid, or keys move to or from the server. */
  async #identify(server: Server): Promise<string> {
    const runId = (await server.info("server", true))("run_id") || this.#unknownRun;
    const parts = [runId, this.#side.byServer.get(server)?.[0].name];
    if (this.#side.isCluster) {
      // A proxy in front of a cluster rejects the command, and hides all moves.
      const lines = String(await server.sendIfAllowed("cluster", "NODES")).split("\n");
      // From the seventh field on: the configuration epoch, the link state, and the slots with their migrations.
      const own = lines.find((line) => line.includes("myself"))?.split(" ") ?? [];
      if (own.some((field) => field.startsWith("["))) throw new CopyInterrupted(`${server.address} is moving slots`);
      parts.push(...own.slice(6));
    }
    return hash("sha256", parts.join(" "), "base64url");
  }

  /** @throws {CopyInterrupted} unless the server has held these shards during the whole scan. */
  async #requireUnchanged(shards: readonly [CopyShard, ...CopyShard[]], identity: string): Promise<void> {
    const [{ server }] = shards;
    // With a key that never exists, a cluster also rejects the command while the lane is being moved.
    await Promise.all(shards.map(({ keys }) => server.send("mget", keys.header, keys.unused)));
    if ((await this.#identify(server)) !== identity) throw new CopyInterrupted(`${server.address} has moved slots`);
  }
}
