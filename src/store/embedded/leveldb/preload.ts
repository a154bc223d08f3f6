/**
 * Reads values ahead of their use, with iterators. Unlike a lookup, a seek does not count toward a compaction: see
 * `key-filter.ts`.
 */
import type { ClassicLevel } from "classic-level";

type Level = ClassicLevel<Buffer, Buffer>;
type Entry = readonly [key: Buffer, value: Buffer];

/** Each key takes an iterator one turn of the event loop, so several iterators share the keys. */
const KEYS_PER_ITERATOR = 4;
const PAGE = { entries: 128, bytes: 32 * 1024 } as const;
/** Further values of adjacent keys are not kept, and are read when they are needed. */
const ADJACENT_BYTES_MAX = 4 * 1024 * 1024;

/** The values of the latest {@link load}. A value is dropped when it is taken, or when its key is written. */
export class PreloadedValues {
  /** By key in Latin-1. A key without a value is still loading, or was not found. */
  #values = new Map<string, Buffer | undefined>();

  /** Never rejects: a later lookup reports what cannot be read. */
  async load(entries: () => Promise<readonly Entry[]>, keys: readonly Buffer[]): Promise<void> {
    const values = new Map<string, Buffer | undefined>(keys.map((key) => [key.toString("latin1"), undefined]));
    this.#values = values;
    for (const [key, value] of await entries().catch(() => [])) {
      const name = key.toString("latin1");
      if (values.has(name)) values.set(name, value);
    }
  }

  take(key: Buffer): Buffer | undefined {
    if (this.#values.size === 0) return undefined;
    const name = key.toString("latin1");
    const value = this.#values.get(name);
    if (value !== undefined) this.#values.delete(name);
    return value;
  }

  /** Must be called when the writes have ended, even with an error, and before their caller continues. */
  drop(writes: readonly { readonly key: Buffer }[]): void {
    if (this.#values.size > 0) for (const { key } of writes) this.#values.delete(key.toString("latin1"));
  }

  clear(): void {
    this.#values = new Map();
  }
}

/** Reads the entries of keys from anywhere in the database. It may return other entries too. */
export async function readScattered(level: Level, keys: readonly Buffer[]): Promise<Entry[]> {
  // A seek runs on the event loop, and passes over corrupt blocks. `hasMany` loads the blocks first, or rejects.
  const exists = await level.hasMany([...keys]);
  const waiting = keys.filter((_, n) => exists[n]);
  const entries: Entry[] = [];
  const readSome = async () => {
    const iterator = level.iterator();
    try {
      for (let key = waiting.pop(); key !== undefined; key = waiting.pop()) {
        iterator.seek(key);
        entries.push(...(await iterator.nextv(1)));
      }
    } finally {
      await iterator.close();
    }
  };
  await Promise.all(Array.from({ length: Math.ceil(waiting.length / KEYS_PER_ITERATOR) }, readSome));
  return entries;
}

/** Reads the entries from the first of some sorted keys to the last. */
export async function readAdjacent(level: Level, keys: readonly Buffer[]): Promise<Entry[]> {
  const gte = keys[0];
  const lte = keys.at(-1);
  if (gte === undefined || lte === undefined) return [];
  const iterator = level.iterator({ gte, lte, highWaterMarkBytes: PAGE.bytes });
  const entries: Entry[] = [];
  let bytes = 0;
  try {
    // Only the end of the range reports a corrupt block.
    for (let page = await iterator.nextv(PAGE.entries); page.length > 0; page = await iterator.nextv(PAGE.entries)) {
      for (const entry of page) {
        bytes += entry[1].length;
        if (bytes <= ADJACENT_BYTES_MAX) entries.push(entry);
      }
    }
    return entries;
  } finally {
    await iterator.close();
  }
}
