import type { EpochMs } from "../base/units.ts";
import type { StoreFormat } from "../domain/store-format.ts";

/** Reads and raises a store's format. Calls reject with `STORE_UNAVAILABLE` unless every shard is served. */
export interface StoreFormats {
  /** The lowest format of any shard, as last seen; undefined if no shard was served yet. It does no I/O. */
  current(): StoreFormat | undefined;
  /** Reads the format from the store, and looks for sidecars that an upgrade would stop. */
  check(): Promise<FormatCheck>;
  /** Raises every shard to the latest format. No other call fails meanwhile, and it is safe to repeat. */
  upgrade(): Promise<void>;
}

export interface FormatCheck {
  readonly format: StoreFormat;
  readonly oldSidecars: readonly OldSidecar[];
}

/** A sidecar that wrote recently, has not shut down, and does not support the latest format. */
interface OldSidecar {
  readonly shard: string;
  readonly lastWriteAt: EpochMs;
}
