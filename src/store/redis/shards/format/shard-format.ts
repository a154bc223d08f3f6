/**
 * Reads and upgrades a shard's store format. The format is encoded in the stamp in the shard's header key (stamps.ts),
 * and repeated in its JSON metadata, the marker. Each running sidecar has a number, its index, which a later sidecar
 * may reuse. It registers the highest format that it supports under that index.
 */
import { type EpochMs, epochMs } from "../../../../base/units.ts";
import { LATEST_FORMAT, type StoreFormat } from "../../../../domain/store-format.ts";
import type { Connection } from "../../../redis-client/connection.ts";
import type { ShardKeys } from "../../scripts/keys.ts";
import type { StoreScripts } from "../../scripts/load.ts";
import { activeWriters } from "../last-writes.ts";
import type { ShardIdentity } from "../marker.ts";
import { changeMarker, parseShardMarker } from "../marker.ts";
import type { ShardTable } from "../shard-table.ts";
import { formatMembers, formatOfStamp, stampOfFormat } from "./stamps.ts";

/** A sidecar counts as running for this long after its last write, ms. */
const RUNNING_MS = 10 * 60_000;
/** Writes up to this long after a registration are attributed to the sidecar that registered, ms. */
const REGISTRATION_MS = 3 * 60_000;
/** How many times an upgrade is tried if other sidecars change the marker meanwhile. */
const UPGRADE_TRIES = 5;

export interface ShardFormatDeps {
  readonly connection: () => Connection;
  readonly keys: ShardKeys;
  readonly scripts: StoreScripts;
  readonly table: ShardTable;
  /** The format of a new store; by default the latest. */
  readonly format?: StoreFormat;
}

/** The format of one shard. Within a process it never goes down. */
export class ShardFormat {
  readonly #deps: ShardFormatDeps;
  #served: StoreFormat | undefined;

  constructor(deps: ShardFormatDeps) {
    this.#deps = deps;
  }

  /** Undefined until the shard has been served. */
  get served(): StoreFormat | undefined {
    return this.#served;
  }

  /** The format to stamp a shard with: its own if it still has one, otherwise the highest known for this store. */
  toStamp(identity: ShardIdentity, others: readonly ShardIdentity[]): StoreFormat {
    const known = [this.#served, ...others.map(formatOf)].filter((format) => format !== undefined);
    return formatOf(identity) ?? known.sort().at(-1) ?? this.#deps.format ?? LATEST_FORMAT;
  }

  /** Notes the format that was found. An upgrade that the shard has lost, as in a failover, is repeated. */
  noteServed(format: StoreFormat, sidecarIndex: number, now: EpochMs): void {
    this.#register(sidecarIndex, now);
    if (this.#served === undefined || format >= this.#served) this.#served = format;
    else this.upgrade().catch(() => {}); // tried again at the next inspection
  }

  /** Notes the marker that the inspection has read. */
  noteMarker(text: string, sidecarIndex: number, now: EpochMs): void {
    const format = formatOfStamp(this.#deps.table, Buffer.from(parseShardMarker(text)?.stamp ?? "", "hex"));
    if (format !== undefined) this.noteServed(format, sidecarIndex, now);
  }

  /** Records the highest format that this sidecar supports. Best effort: without it an upgrade needs `--force`. */
  #register(sidecarIndex: number, now: EpochMs): void {
    const { connection, keys } = this.#deps;
    if (keys.isLane && !keys.isFirstLane) return;
    connection()
      .send("zadd", keys.sidecars, now, `${sidecarIndex}:${LATEST_FORMAT}`)
      .catch(() => {});
  }

  /** Reads the shard's format; undefined if it has lost its stamp or has a foreign one. */
  async read(): Promise<StoreFormat | undefined> {
    const { connection, keys, table } = this.#deps;
    const header = await connection().send("get", keys.header);
    const format = Buffer.isBuffer(header) ? formatOfStamp(table, header.subarray(0, table.stamp.length)) : undefined;
    if (format === LATEST_FORMAT) this.#served = format;
    return format;
  }

  /** The last write of each running sidecar that has not registered the latest format. */
  async oldSidecars(): Promise<EpochMs[]> {
    const { connection, keys, scripts } = this.#deps;
    // `keys.tokens` holds the time of each sidecar's last write in µs, by index.
    const [nowUs, numbers, registrations] = await Promise.all([
      connection().run(scripts.time, [keys.header], []),
      connection().send("getrange", keys.tokens, 0, -1),
      connection().send("zrange", keys.sidecars, 0, -1, "WITHSCORES"),
    ]);
    const registeredAt = registrationTimes(Array.isArray(registrations) ? registrations.map(String) : []);
    const since = Number(nowUs) / 1000 - RUNNING_MS;
    return activeWriters(Buffer.isBuffer(numbers) ? numbers : Buffer.alloc(0)).flatMap(({ index, number }) => {
      const wroteAt = epochMs(Math.floor(number / 1000));
      return wroteAt > since && wroteAt > (registeredAt.get(index) ?? 0) + REGISTRATION_MS ? [wroteAt] : [];
    });
  }

  /** Raises the shard to the latest format. False if it has lost its stamp or its marker, or has foreign ones. */
  async upgrade(run: Connection["run"] = (...call) => this.#deps.connection().run(...call)): Promise<boolean> {
    const { connection, keys, scripts, table } = this.#deps;
    const stamps = [stampOfFormat(table, 1), stampOfFormat(table, LATEST_FORMAT)];
    for (let tried = 0; tried < UPGRADE_TRIES; tried++) {
      const marker = String((await connection().send("get", keys.generation)) ?? "");
      if (parseShardMarker(marker) === undefined) return false;
      const args = [...stamps, marker, changeMarker(marker, formatMembers(table, LATEST_FORMAT))];
      if (String(await run(scripts.upgrade, [keys.header, keys.generation], args)) === "upgraded") {
        this.#served = LATEST_FORMAT;
        return true;
      }
    }
    return false;
  }
}

function formatOf(identity: ShardIdentity): StoreFormat | undefined {
  return "format" in identity ? identity.format : undefined;
}

/** When each index last registered the latest format or a higher one. `entries` is member, score, member, score, … */
function registrationTimes(entries: readonly string[]): Map<number, number> {
  const times = new Map<number, number>();
  for (let n = 0; n < entries.length; n += 2) {
    const [index = -1, format = 0] = String(entries[n]).split(":").map(Number);
    if (format >= LATEST_FORMAT) times.set(index, Number(entries[n + 1])); // sorted by time, so the latest wins
  }
  return times;
}
