import type { Clock } from "../../base/clock.ts";
import { LATEST_FORMAT, type StoreFormat } from "../../domain/store-format.ts";
import type { FormatCheck, StoreFormats } from "../port.ts";
import { LAYOUT_KEY, LAYOUTS, UPGRADED_KEY } from "./keys.ts";
import type { Write } from "./leveldb/database.ts";

/** The writes that give a database its format. `since` is when, in ms; 0 for a new database. */
export function formatWrites(format: StoreFormat, since: number): Write[] {
  const layout = { key: LAYOUT_KEY, value: Buffer.from(LAYOUTS[format]) };
  return format === 1 ? [layout] : [layout, { key: UPGRADED_KEY, value: Buffer.from(String(since)) }];
}

interface FormatDeps {
  readonly clock: Clock;
  /** Resolves when the writes are on disk. */
  readonly write: (writes: readonly Write[]) => Promise<void>;
}

/** The format of the embedded store. One process owns the directory, so there are no other sidecars to wait for. */
export class EmbeddedFormats implements StoreFormats {
  readonly #deps: FormatDeps;
  /** Set again when the database is reopened. */
  format: StoreFormat;

  constructor(format: StoreFormat, deps: FormatDeps) {
    this.format = format;
    this.#deps = deps;
  }

  current(): StoreFormat {
    return this.format;
  }

  async check(): Promise<FormatCheck> {
    return { format: this.format, oldSidecars: [] };
  }

  async upgrade(): Promise<void> {
    if (this.format === LATEST_FORMAT) return;
    const written = this.#deps.write(formatWrites(LATEST_FORMAT, this.#deps.clock.now()));
    // Writes reach the disk in order, so no record in the new format can be there without the new layout. If this
    // write fails, the database is reopened and its format read again.
    this.format = LATEST_FORMAT;
    await written;
  }
}
