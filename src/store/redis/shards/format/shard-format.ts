/**
 * Reads and upgrades a shard's store format. The format is encoded in the stamp in the shard's header key (stamps.ts),
 * and repeated in its JSON metadata, the marker. Each running sidecar has a number, its index, which a later sidecar
 * may reuse. It registers the highest format that it supports under that index.
 */

import { type EpochMs, epochMs } from "../../../../base/units.ts";
import {
  DEFAULT_FORMAT,
  type FormatRange,
  type FoundFormat,
  highestFormat,
  PLAIN_FORMATS,
  type StoreFormat,
} from "../../../../domain/store-format.ts";
import { NEEDS_FORMAT_3, NEEDS_KEY_FILE } from "../../../advice.ts";
import { RUNNING_MS } from "../../../port.ts";
import type { Connection } from "../../../redis-client/connection.ts";
import { Refusal } from "../../../redis-client/refusal.ts";
import type { ShardKeys } from "../../scripts/keys.ts";
import type { StoreScripts } from "../../scripts/load.ts";
import { activeWriters } from "../last-writes.ts";
import type { ShardIdentity } from "../marker.ts";
import { changeMarker, formatOfMarker, parseShardMarker } from "../marker.ts";
import type { ShardTable } from "../shard-table.ts";
import { formatMembers, formatOfStamp, stampOfFormat } from "./stamps.ts";

/** Writes up to this long after a registration are attributed to the sidecar that registered, ms. */
const REGISTRATION_MS = 3 * 60_000;
/** Why a shard in format 1 is not raised yet. */
export const FORMAT_1_IN_USE =
  "it has store format 1, and an early build of 0.1.0 still writes to it: stop that sidecar, and the format is then " +
  `raised to 2. One that did not record its shutdown counts for ${RUNNING_MS / 60_000} minutes after its last write`;
/** How many times an upgrade is tried if other sidecars change the marker meanwhile. */
const UPGRADE_TRIES = 5;

export interface ShardFormatDeps {
  readonly connection: () => Connection;
  readonly keys: ShardKeys;
  readonly scripts: StoreScripts;
  readonly table: ShardTable;
  /** By default that of a sidecar without a key file. */
  readonly formatRange?: FormatRange;
}

/** The format of one shard. Within a process it never goes down. */
export class ShardFormat {
  readonly range: FormatRange;
  readonly #deps: ShardFormatDeps;
  #served: StoreFormat | undefined;

  constructor(deps: ShardFormatDeps) {
    this.range = deps.formatRange ?? PLAIN_FORMATS;
    this.#deps = deps;
  }

  /** Undefined until the shard has been served. */
  get served(): StoreFormat | undefined {
    return this.#served;
  }

  /** A shard in a format above the range counts as foreign: it is not stamped or served, and never fails open. */
  restrict(identity: ShardIdentity): ShardIdentity {
    if ((formatOf(identity) ?? 1) <= this.range.max) return identity;
    return { kind: "foreign", what: NEEDS_KEY_FILE, needsKeyFile: true };
  }

  /** Why the scripts reject every call in a format below the range; undefined for any other. */
  refusal(format: StoreFormat): Refusal | undefined {
    return format < this.range.min ? new Refusal("", NEEDS_FORMAT_3, { isUnsupported: true }) : undefined;
  }

  /** The format to stamp a shard with: its own if it still has one, otherwise the highest known for this store. */
  toStamp(identity: ShardIdentity, others: readonly ShardIdentity[]): StoreFormat {
    const own = formatOf(identity);
    if (own !== undefined) return highestFormat(own);
    const known = [this.#served, ...others.map(formatOf)].filter((format) => format !== undefined);
    return known.length === 0 ? this.range.min : highestFormat(...known);
  }

  /**
   * Raises a shard that a probe found in format 1, unless that would lock out a running sidecar. After `changed`, the
   * probe is outdated. `unstamped` means that the shard has no header, so it gets its format with the next stamp.
   */
  async raiseFormat1(): Promise<"changed" | "in_use" | "unstamped"> {
    const format = await this.read();
    if (format === undefined) return "unstamped";
    if (format === 1 && (await this.oldSidecars(DEFAULT_FORMAT)).length > 0) return "in_use";
    await this.upgrade(DEFAULT_FORMAT);
    return "changed";
  }

  /** Notes the format that was found. An upgrade that the shard has lost, as in a failover, is repeated. */
  noteServed(format: StoreFormat, sidecarIndex: number, now: EpochMs): void {
    this.#register(sidecarIndex, now);
    if (this.#served === undefined || format >= this.#served) this.#served = format;
    else this.upgrade(this.#served).catch(() => {}); // tried again at the next inspection
  }

  /** Notes the marker that the inspection has read. Returns false if its format is outside the range. */
  noteMarker(text: string, sidecarIndex: number, now: EpochMs): boolean {
    const format = formatOfMarker(this.#deps.table, text);
    if (format === undefined) return true;
    if (format === 1 || format > this.range.max) return false;
    this.noteServed(format, sidecarIndex, now);
    return format >= this.range.min;
  }

  /** Records the highest format that this sidecar supports. Best effort: without it an upgrade is blocked. */
  #register(sidecarIndex: number, now: EpochMs): void {
    const { connection, keys } = this.#deps;
    // Every lane has its own indexes, and only the upgrade to format 3 needs them all.
    if (keys.isLane && !keys.isFirstLane && this.range.max < 3) return;
    connection()
      .send("zadd", keys.sidecars, now, `${sidecarIndex}:${this.range.max}`)
      .catch(() => {});
  }

  /** Reads the shard's format; undefined if it has lost its stamp or has a foreign one. */
  async read(): Promise<FoundFormat | undefined> {
    const { connection, keys, table } = this.#deps;
    const header = await connection().send("get", keys.header);
    const format = Buffer.isBuffer(header) ? formatOfStamp(table, header.subarray(0, table.stamp.length)) : undefined;
    if (format === undefined || format > this.range.max) return undefined;
    if (format !== 1 && this.#served !== undefined) this.#served = highestFormat(format, this.#served);
    return format;
  }

  /** The last write of each running sidecar that has not registered support for this format. */
  async oldSidecars(format: StoreFormat): Promise<EpochMs[]> {
    const { connection, keys, scripts } = this.#deps;
    // `keys.tokens` holds the time of each sidecar's last write in µs, by index.
    const [nowUs, numbers, registrations] = await Promise.all([
      connection().run(scripts.time, [keys.header], []),
      connection().send("getrange", keys.tokens, 0, -1),
      connection().send("zrange", keys.sidecars, 0, -1, "WITHSCORES"),
    ]);
    const registeredAt = registrationTimes(Array.isArray(registrations) ? registrations.map(String) : [], format);
    const since = Number(nowUs) / 1000 - RUNNING_MS;
    return activeWriters(Buffer.isBuffer(numbers) ? numbers : Buffer.alloc(0)).flatMap(({ index, number }) => {
      const wroteAt = epochMs(Math.floor(number / 1000));
      return wroteAt > since && wroteAt > (registeredAt.get(index) ?? 0) + REGISTRATION_MS ? [wroteAt] : [];
    });
  }

  /** Raises the shard to at least `to`. False if it has lost its stamp, or has a foreign one. */
  async upgrade(
    to: StoreFormat,
    run: Connection["run"] = (...call) => this.#deps.connection().run(...call),
  ): Promise<boolean> {
    const { connection, keys, scripts, table } = this.#deps;
    for (let tried = 0; tried < UPGRADE_TRIES; tried++) {
      const marker = String((await connection().send("get", keys.generation)) ?? "");
      const from = await this.read();
      if (from === undefined) return false;
      const format = highestFormat(to, from);
      const stamps = [stampOfFormat(table, from), stampOfFormat(table, format)];
      // A missing marker must stay missing: it is the evidence of a loss.
      const next = parseShardMarker(marker) ? changeMarker(marker, formatMembers(table, format)) : marker;
      const scriptKeys = [keys.header, keys.generation, keys.unused];
      if (String(await run(scripts.upgrade, scriptKeys, [...stamps, marker, next])) === "upgraded") {
        this.#served &&= highestFormat(format, this.#served);
        return true;
      }
    }
    return false;
  }
}

export function formatOf(identity: ShardIdentity): FoundFormat | undefined {
  return "format" in identity ? identity.format : undefined;
}

/**
 * When each index last registered; 0 if that was for a format below `lowest`. `entries` is member, score, member,
 * score, …, sorted by time.
 */
function registrationTimes(entries: readonly string[], lowest: StoreFormat): Map<number, number> {
  const times = new Map<number, number>();
  for (let n = 0; n < entries.length; n += 2) {
    const [index = -1, format = 0] = String(entries[n]).split(":").map(Number);
    times.set(index, format >= lowest ? Number(entries[n + 1]) : 0);
  }
  return times;
}
