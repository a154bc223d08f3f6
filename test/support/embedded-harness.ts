import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import type { Clock } from "../../src/base/clock.ts";
import { durationMs, epochMs, epochUs } from "../../src/base/units.ts";
import { locationOf, type RecordAddress, streamLocationOf } from "../../src/domain/address.ts";
import { tryUnpack, writeRemoval } from "../../src/store/embedded/entry.ts";
import type { InboxTestOptions } from "../../src/store/embedded/inbox/open.ts";
import { EVERY_KEY, recordKey, streamKey, sweepSecondKey } from "../../src/store/embedded/keys.ts";
import {
  type Database,
  type OpenDatabase,
  openDatabase,
  type Write,
} from "../../src/store/embedded/leveldb/database.ts";
import { lookUp } from "../../src/store/embedded/lookup.ts";
import { KnownLosses } from "../../src/store/embedded/losses.ts";
import { openEmbeddedStore } from "../../src/store/embedded/open.ts";
import { RunningRecordCache } from "../../src/store/embedded/running-cache.ts";
import { packStream } from "../../src/store/format/stream.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import type { Harness } from "../conformance/harness.ts";
import { DAY } from "./commands.ts";

/** Longer than any test moves the clock, ms. */
const FOR_EVER = 1000 * 365 * DAY;
/** A sweep that does not come while a test runs, ms. */
const NEVER = 2 ** 31 - 1;
/** Turns of the event loop without a write after which none is on its way: between two flushes lies one. */
const IDLE_TURNS = 4;
/** First byte of the entries that list unfinished records. */
const LISTED = "u".charCodeAt(0);

export interface EmbeddedParts {
  /** Where the store lives and is left behind; a directory of its own, removed at the end, where nothing is said. */
  readonly directory?: string;
  /** First time on the store's clock, µs. */
  readonly fromUs?: number;
  readonly sweepEveryMs?: number;
  /** How long a loss matters, ms; for ever where nothing is said. */
  readonly retentionMax?: number;
  readonly inbox?: InboxTestOptions;
  /** Builds the filter of absent keys after the first miss, and again as often as possible. */
  readonly filtersEagerly?: boolean;
}

/** Applies {@link EmbeddedParts.filtersEagerly}. */
export function openerFor({ filtersEagerly }: EmbeddedParts): OpenDatabase {
  return (path, { filter, ...options }) =>
    openDatabase(path, {
      ...options,
      ...(filter && { filter: filtersEagerly ? { ...filter, missesMin: 1 } : filter }),
    });
}

export interface EmbeddedHarness extends Harness {
  readonly directory: string;
  /** What the next writes go through before the disk; may wait, or throw as a disk would. */
  beforeWrite: (writes: readonly Write[]) => Promise<void>;
  /** What the store's reads go through first. */
  beforeRead: (key: Buffer) => void;
  /** Runs between a preload and the reads that it prepares. */
  afterPreload: (keys: readonly Buffer[]) => Promise<void>;
  /** Runs after a snapshot was read, before its reader continues. */
  afterSnapshot: () => Promise<void>;
  /** What opening the database again goes through first. */
  beforeOpen: () => Promise<void>;
  /** How often the store has had LevelDB put what is in memory into files. */
  flushes(): number;
  /** How often the store has looked for the record of an address on disk. */
  reads(address: RecordAddress): number;
  /** The key of the entry in which the record of an address lies. */
  keyOf(address: RecordAddress): Buffer;
  /** Every key on disk, as text of one character a byte. */
  keys(): Promise<readonly string[]>;
  /** Changes the database behind the store's back. */
  tamper(writes: readonly Write[]): Promise<void>;
  database(): Database;
}

/** An embedded store in a directory of its own. */
export async function openEmbedded(parts: EmbeddedParts = {}): Promise<EmbeddedHarness> {
  const directory = parts.directory ?? (await mkdtemp(join(tmpdir(), "onceward-embedded-")));
  let nowUs = parts.fromUs ?? Date.now() * 1000;
  let opened: Database | undefined;
  /** Writes of the store under way. */
  let writing = 0;
  const database = (): Database => {
    if (opened === undefined) throw new Error("the database is not open");
    return opened;
  };
  const clock: Clock = { now: () => epochMs(Math.floor(nowUs / 1000)), nowUs: () => epochUs(nowUs) };
  const open: OpenDatabase = async (path, options) => {
    await harness?.beforeOpen();
    const disk = await openerFor(parts)(path, options);
    opened = disk;
    const write = async (writes: readonly Write[]) => {
      writing += 1;
      try {
        await harness?.beforeWrite(writes);
        await disk.write(writes);
      } finally {
        writing -= 1;
      }
    };
    const read = (key: Buffer) => {
      const text = key.toString("latin1");
      reads.set(text, (reads.get(text) ?? 0) + 1);
      harness?.beforeRead(key);
      return disk.read(key);
    };
    const flush = () => {
      flushes += 1;
      return disk.flush();
    };
    const preload: Database["preload"] = async (keys, adjacent) => {
      await disk.preload(keys, adjacent);
      await harness?.afterPreload(keys);
    };
    const snapshot = () => {
      const taken = disk.snapshot();
      return { ...taken, close: () => taken.close().then(() => harness?.afterSnapshot()) };
    };
    return { ...disk, read, write, flush, preload, snapshot };
  };
  /** Leaves what lists the record. A count of duplicates on its way to the disk would bring it back: tries again. */
  const lose = async (id: string): Promise<void> => {
    const key = sweepSecondKey(id);
    do {
      const writes: Write[] = [{ key, value: undefined }];
      const held = tryUnpack(lookUp(database(), id), id);
      if (held !== undefined) writeRemoval(id, held, writes);
      await database().write(writes.filter(({ key: [kind] }) => kind !== LISTED));
      for (let idle = 0; idle < IDLE_TURNS; idle = writing > 0 ? 0 : idle + 1) await setImmediate();
      running.clear(); // a write that ends meanwhile puts the record there again
    } while (database().read(key) !== undefined);
  };
  const running = new RunningRecordCache();
  const reads = new Map<string, number>();
  let flushes = 0;
  let harness: EmbeddedHarness | undefined;
  const { sweepEveryMs = NEVER, retentionMax = FOR_EVER } = parts;
  const losses = new KnownLosses({ clock, retentionMax: durationMs(retentionMax) });
  const store: IdempotencyStore = await openEmbeddedStore({
    ...{ directory, clock, logger: silentLogger, running, losses, sweepEveryMs, openDatabase: open },
    inbox: parts.inbox ?? {},
  });
  harness = {
    store,
    directory,
    database,
    beforeWrite: async () => {},
    beforeRead: () => {},
    afterPreload: async () => {},
    afterSnapshot: async () => {},
    beforeOpen: async () => {},
    nowUs: () => nowUs,
    advance: async (ms) => {
      nowUs += ms * 1000;
    },
    lose: (address) => lose(locationOf(address).id),
    noticeLoss: (from) => losses.add(database(), { what: "a test took it", from: epochMs(from) }),
    putStream: (at, stream) =>
      database().write([{ key: streamKey(streamLocationOf(at).id), value: stream && packStream(stream) }]),
    flushes: () => flushes,
    reads: (address) => reads.get(sweepSecondKey(locationOf(address).id).toString("latin1")) ?? 0,
    keyOf: (address) => {
      const { id } = locationOf(address);
      return recordKey(lookUp(database(), id)?.second ?? 0, id);
    },
    keys: async () => (await database().keys(EVERY_KEY, 1_000_000)).map((key) => key.toString("latin1")),
    tamper: (writes) => database().write(writes),
    close: async () => {
      await store.close();
      if (parts.directory === undefined) await rm(directory, { recursive: true, force: true });
    },
  };
  return harness;
}
