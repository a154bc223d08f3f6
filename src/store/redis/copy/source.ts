import { withLoss } from "../../../domain/loss.ts";
import { type FoundFormat, highestFormat, type StoreFormat } from "../../../domain/store-format.ts";
import { HAS_FORMAT_1 } from "../../advice.ts";
import { NO_BYTES } from "../../copy/items.ts";
import {
  type Closing,
  CopyError,
  CopyInterrupted,
  type CopySource,
  formatChanged,
  type Page,
  type SourceMark,
} from "../../copy/port.ts";
import { readLosses } from "../../losses.ts";
import { type CopyMark, copyIdentity, MOVED_STAMP, parseCopyMark } from "../shards/copy-mark.ts";
import { formatOfStamp, stampOfFormat } from "../shards/format/stamps.ts";
import { activeWriters, readLastWrites } from "../shards/last-writes.ts";
import { formatOfMarker, parseShardMarker } from "../shards/marker.ts";
import { identifyShard } from "../shards/probe.ts";
import { hasScriptClients, isFull } from "./inspect.ts";
import { range } from "./read.ts";
import { waitForReplicas } from "./replicas.ts";
import { KeyFinder } from "./scan.ts";
import {
  type Command,
  type CopyShard,
  evenIfFull,
  type RedisPlace,
  RedisSide,
  readShardState,
  SCRIPTS,
  type ShardState,
  writeIf,
} from "./side.ts";

const STAMP_BYTES = MOVED_STAMP.length;
const CHANGES_PER_PAGE = 500;

/** A shard as this process has last read or written it. */
interface SourceShard extends CopyShard {
  readonly generation: string;
  readonly format: FoundFormat;
  stamp: Buffer;
  mark: string;
}

/** @param isBackup true if the source is only read @throws {CopyError} */
export async function openRedisSource(place: RedisPlace, isBackup: boolean): Promise<CopySource> {
  const side = await RedisSide.connect(place);
  try {
    await Promise.all([...side.byServer.values()].map(([shard]) => requirePermissions(shard, isBackup)));
    const states = side.shards.map(async (shard) => identify(side, shard, await readShardState(shard)));
    const shards = await Promise.all(states);
    // A sidecar that supports only format 1 would not record its changes.
    if (!isBackup && shards.some(({ format }) => format === 1)) throw new CopyError(`${side.name} ${HAS_FORMAT_1}`);
    return new RedisSource(side, shards, !isBackup && (await isAnyFull(side)));
  } catch (cause) {
    side.close();
    throw cause;
  }
}

async function isAnyFull({ byServer }: RedisSide): Promise<boolean> {
  return (await Promise.all([...byServer.values()].map(([shard]) => isFull(shard)))).includes(true);
}

async function requirePermissions({ server, keys }: CopyShard, isBackup: boolean): Promise<void> {
  const fixedPattern = keys.isLane ? "~{ow*" : "~onceward:*";
  const marking = ["set", "setrange", "del", "zadd", "zrem", "zcard", "zscore"] as const;
  await server.require([
    { pattern: "~{ow*", key: keys.unusedRecord, commands: ["get", "mget", "zrange"] },
    { pattern: fixedPattern, key: keys.unused, commands: ["get", "mget", "zrange", ...(isBackup ? [] : marking)] },
  ]);
  const info = await server.info("replication", isBackup);
  if (info("role") === "slave" && !isBackup) {
    throw new CopyInterrupted(`Redis at ${server.address} is a replica: use its master as the source`);
  }
  if (!isBackup && Number(info("connected_slaves")) > 0) await server.send("wait", 0, 1);
}

function identify(side: RedisSide, shard: CopyShard, { header, marker, mark }: ShardState): SourceShard {
  const where = side.describe(shard);
  const stamp = header.subarray(0, STAMP_BYTES);
  // A moved shard is checked as if it were not. Its marker still has its format, which is at least 2.
  const movedFormat = highestFormat(formatOfMarker(side.table, marker));
  const ownHeader = stamp.equals(MOVED_STAMP)
    ? Buffer.concat([stampOfFormat(side.table, movedFormat), header.subarray(STAMP_BYTES)])
    : header;
  const identity =
    copyIdentity(ownHeader, mark) ??
    identifyShard(header.length > 0 ? ownHeader : undefined, marker, side.table, shard.name);
  if (identity.kind === "foreign") throw new CopyError(`${where} cannot be copied: ${identity.what}`);
  if (identity.kind === "partial") {
    throw new CopyError(`${where} has lost data (${identity.lacks.what}): start a sidecar on it first`);
  }
  if (identity.kind !== "ours") throw new CopyError(`${where} holds no onceward store: check the address and database`);
  return { ...shard, generation: identity.generation, format: identity.format ?? 1, stamp, mark };
}

class RedisSource implements CopySource {
  readonly name: string;
  readonly format: StoreFormat;
  readonly mark: SourceMark | undefined;
  readonly hasAllChanges: boolean;
  readonly isFull: boolean;
  readonly isLive = true;
  readonly slotsKnownSince = 0;
  readonly #side: RedisSide;
  readonly #shards: readonly SourceShard[];
  readonly #finder: KeyFinder;

  constructor(side: RedisSide, shards: readonly SourceShard[], isFull: boolean) {
    this.isFull = isFull;
    this.#side = side;
    this.#shards = shards;
    this.#finder = new KeyFinder(side);
    this.name = side.name;
    // Shards differ after an interrupted upgrade. If any may have ciphertext, a copy of them needs format 3.
    this.format = highestFormat(...shards.map(({ format }) => format));
    const moved = shards.find(({ stamp }) => stamp.equals(MOVED_STAMP));
    const text = (moved ?? shards.find(({ mark }) => mark !== ""))?.mark;
    const { id = "", to = "" }: CopyMark = parseCopyMark(text ?? "") ?? {};
    this.mark = text === undefined ? undefined : { id, to, isMoved: moved !== undefined };
    this.hasAllChanges = shards.every(({ mark }) => mark === text);
  }

  /** A snapshot of a served store has its writers too, and another program can run scripts, so it takes both. */
  async isServed(): Promise<boolean | undefined> {
    const hasClients = await Promise.all([...this.#side.byServer.keys()].map(hasScriptClients));
    if (!hasClients.includes(true)) return hasClients.includes(undefined) ? undefined : false;
    const numbers = await Promise.all(this.#shards.map(({ server, keys }) => server.send("get", keys.tokens)));
    return numbers.some((one) => Buffer.isBuffer(one) && activeWriters(one).length > 0) || undefined;
  }

  /** A server applies writes in order, so it has all before its latest one. Another server may be further behind. */
  async lastWriteAt(): Promise<number> {
    const byServer = [...this.#side.byServer].map(async ([server, shards]) => {
      const latest = Math.max(...(await Promise.all(shards.map(lastWriteOf))));
      return Math.min(Math.floor(latest / 1000), await server.nowMs());
    });
    return Math.min(...(await Promise.all(byServer)));
  }

  survey(onProgress: (seen: number) => void) {
    return this.#finder.survey(onProgress);
  }

  async start({ id, to, isMoved }: SourceMark): Promise<void> {
    const mark = JSON.stringify({ id, to });
    if (isMoved) {
      await Promise.all([...this.#side.byServer.keys()].map(waitForReplicas));
      for (const shard of this.#shards) shard.mark = ""; // a full shard can drop its mark at any time
    }
    await this.#change(this.#shards, ({ keys }) => [
      ["DEL", keys.changed],
      ["SET", keys.copying, mark],
      ...(isMoved ? [["SETRANGE", keys.header, 0, MOVED_STAMP] as const] : []),
    ]);
    for (const shard of this.#shards) Object.assign(shard, { mark }, isMoved && { stamp: MOVED_STAMP });
  }

  readRecords(position: string): AsyncIterable<Page> {
    return this.#inSameFormat(this.#finder.scan(position));
  }

  readJournal(): AsyncIterable<Page> {
    return this.#finder.readJournal();
  }

  /** Reads as many keys as had changed at the start, the oldest first. */
  async *readChanges(): AsyncGenerator<Page> {
    const sizes = await Promise.all(this.#shards.map(({ server, keys }) => server.send("zcard", keys.changed)));
    for (const [n, shard] of this.#shards.entries()) {
      const { server, keys } = shard;
      for (let left = Number(sizes[n]); left > 0; left -= CHANGES_PER_PAGE) {
        const scored = await range(shard, keys.changed, 0, CHANGES_PER_PAGE - 1, "WITHSCORES");
        const changed = scored.filter((_, at) => at % 2 === 0);
        yield* this.#finder.readChanged(server, changed);
        const isSettled = await server.run(SCRIPTS.settle, [keys.copying, keys.changed], [shard.mark, ...scored]);
        if (isSettled !== 1) throw await changedMeanwhile(this.#side, shard);
      }
    }
  }

  async freeze(): Promise<void> {
    const unmarked = this.#shards.find(({ mark }) => mark === "");
    if (unmarked !== undefined) {
      throw new CopyError(
        `shard ${unmarked.name} of ${this.name} has lost the copy's mark: use --abort, and copy again`,
      );
    }
    const servers = [...this.#side.byServer.keys()];
    // A write that changes nothing comes first, so that a stalled replica is found before the pause.
    await this.#change(this.#shards, ({ keys, mark }) => [["SET", keys.copying, mark]]);
    await Promise.all(servers.map(waitForReplicas));
    await this.#change(this.#shards, ({ keys }) => [["SETRANGE", keys.header, 0, MOVED_STAMP]]);
    for (const shard of this.#shards) shard.stamp = MOVED_STAMP;
    await Promise.all(servers.map(waitForReplicas));
  }

  readRest(): AsyncIterable<Page> {
    return this.#inSameFormat(this.#finder.readRest());
  }

  async closing(): Promise<Closing> {
    const closings = this.#shards.map(async (shard) => {
      const { header, marker, losses, leases } = await readShardState(shard);
      const { generation, tellsLeases } = parseShardMarker(marker) ?? {};
      const hasReopened = shard.stamp.equals(MOVED_STAMP) && !header.subarray(0, STAMP_BYTES).equals(MOVED_STAMP);
      if (header.length === 0 || generation !== shard.generation || hasReopened)
        throw await changedMeanwhile(this.#side, shard);
      this.#requireSameFormat(header);
      const token = Number(header.readBigUInt64BE(STAMP_BYTES));
      return { token, losses: readLosses(losses), mayHaveLeases: leases !== "" || tellsLeases !== true };
    });
    const all = await Promise.all(closings);
    return {
      token: Math.max(...all.map(({ token }) => token)),
      losses: all.flatMap(({ losses }) => losses).reduce(withLoss, []),
      mayHaveLeases: all.some(({ mayHaveLeases }) => mayHaveLeases),
    };
  }

  /** The first shard goes first: without its mark, a `--finish` that still runs can no longer move the source. */
  async release(): Promise<void> {
    const marked = this.#shards.filter(({ mark, stamp }) => mark !== "" || stamp.equals(MOVED_STAMP));
    for (const shards of [marked.slice(0, 1), marked.slice(1)]) {
      await this.#change(shards, ({ keys, format }) => [
        ["DEL", keys.changed],
        ["DEL", keys.copying],
        ["SETRANGE", keys.header, 0, stampOfFormat(this.#side.table, format)],
      ]);
    }
  }

  async close(): Promise<void> {
    this.#side.close();
  }

  /** A merge writes each page to a store that serves, so an upgrade must be noticed before the page is passed on. */
  async *#inSameFormat(pages: AsyncIterable<Page>): AsyncGenerator<Page> {
    const { server, keys } = this.#side.first;
    for await (const page of pages) {
      const header = this.format < 3 ? await server.send("get", keys.header) : undefined;
      if (Buffer.isBuffer(header)) this.#requireSameFormat(header);
      yield page;
    }
  }

  #requireSameFormat(header: Buffer): void {
    const format = formatOfStamp(this.#side.table, header.subarray(0, STAMP_BYTES));
    if (format === 3 && this.format < 3) throw formatChanged(this.name);
  }

  /** Writes to shards that are still as this process knows them. */
  async #change(shards: readonly SourceShard[], commands: (shard: SourceShard) => readonly Command[]): Promise<void> {
    const changes = shards.map(async (shard) => {
      const isWritten = await writeIf(shard, { header: shard.stamp, mark: shard.mark }, [
        evenIfFull(shard),
        ...commands(shard),
      ]);
      if (!isWritten) throw await changedMeanwhile(this.#side, shard);
    });
    await Promise.all(changes);
  }
}

/** In µs. A shard that no sidecar has written to has the time of its stamp as its last token. */
async function lastWriteOf({ server, keys }: CopyShard): Promise<number> {
  const [header, numbers] = (await server.send("mget", keys.header, keys.tokens)) as ReadonlyArray<Buffer | null>;
  const { latest } = readLastWrites(numbers ?? NO_BYTES, NO_BYTES, { sidecarIndex: 0, runId: "", random: () => 0 });
  return Math.max(latest, Number(header?.readBigUInt64BE(STAMP_BYTES) ?? 0));
}

async function changedMeanwhile({ name }: RedisSide, shard: CopyShard): Promise<CopyError> {
  if (await isFull(shard)) return new CopyInterrupted(`shard ${shard.name} of ${name} has run out of memory`);
  return new CopyError(
    `shard ${shard.name} of ${name} has changed: it lost data or ran out of memory, or another "onceward copy" uses ` +
      "it. Run this command again",
  );
}
