import { OncewardError } from "../../base/errors.ts";
import type { FormatRange, StoreFormat } from "../../domain/store-format.ts";
import { NEEDS_FORMAT_3 } from "../advice.ts";
import type { FormatCheck, StoreFormats } from "../port.ts";
import { FIRST_LAYOUT, FORMAT_KEY, LAYOUT_KEY, LAYOUTS, UPGRADED_KEY } from "./keys.ts";
import type { Write } from "./leveldb/database.ts";
import { SHARD } from "./leveldb/reopening-database.ts";

/** The writes that mark a database as format 3. */
export const FORMAT_3_WRITES: readonly Write[] = [
  { key: LAYOUT_KEY, value: Buffer.from(LAYOUTS[3]) },
  { key: FORMAT_KEY, value: Buffer.from("3") },
];

/** The writes that give a database its format. `since` is when it got format 2, in ms; 0 for a new database. */
export function formatWrites(format: StoreFormat, since: number): Write[] {
  const layout = format === 3 ? FORMAT_3_WRITES : [{ key: LAYOUT_KEY, value: Buffer.from(LAYOUTS[format]) }];
  return [...layout, { key: UPGRADED_KEY, value: Buffer.from(String(since)) }];
}

/** The format in which a database with this layout is served; undefined for the layout of a later version. */
export function formatOfLayout(layout: string | undefined): StoreFormat | undefined {
  return layout === FIRST_LAYOUT ? 2 : ([2, 3] as const).find((format) => LAYOUTS[format] === layout);
}

interface FormatDeps {
  readonly range: FormatRange;
  /** Resolves when the writes are on disk. */
  readonly write: (writes: readonly Write[]) => Promise<void>;
}

/** The format of the embedded store. One process owns the directory, so there are no other sidecars to wait for. */
export class EmbeddedFormats implements StoreFormats {
  readonly max: StoreFormat;
  readonly #deps: FormatDeps;
  #format: StoreFormat;

  constructor(format: StoreFormat, deps: FormatDeps) {
    this.max = deps.range.max;
    this.#format = format;
    this.#deps = deps;
  }

  current(): StoreFormat {
    return this.#format;
  }

  /** True if this sidecar must not serve the store before it is upgraded. */
  get isTooLow(): boolean {
    return this.#format < this.#deps.range.min;
  }

  /** @throws STORE_UNAVAILABLE if the format {@link isTooLow}. */
  requireServed(): void {
    if (!this.isTooLow) return;
    const details = { shard: SHARD, neverFailOpen: true, isNotStored: true };
    throw new OncewardError("STORE_UNAVAILABLE", NEEDS_FORMAT_3, details);
  }

  /**
   * In format 3, each batch of the records and of the inbox repeats the layout. A damaged disk then cannot keep a
   * ciphertext and lose the layout, which keeps out the sidecars that cannot decrypt it.
   */
  withLayout(writes: readonly Write[]): readonly Write[] {
    return this.#format === 3 ? [...writes, ...FORMAT_3_WRITES] : writes;
  }

  /** Notes the format of the reopened database. If that has lost format 3, the next write restores it. */
  noteReopened(format: StoreFormat): void {
    if (this.#format < 3) this.#format = format;
  }

  async check(): Promise<FormatCheck> {
    return { format: this.#format, oldSidecars: [] };
  }

  async upgrade(): Promise<void> {
    await this.#deps.write(FORMAT_3_WRITES);
    this.#format = 3;
  }
}
