/**
 * The version of a store's data format. Format 3 stores the same as format 2, but its payloads may be encrypted, so it
 * locks out every sidecar that would take them for plain text. Only `onceward upgrade` gives it to a store with data.
 */
export type StoreFormat = 2 | 3;

/**
 * A format that stored data may have. Format 1 has no attempt history, compressed bodies or compact tombstones. Its
 * records are valid in format 2, to which a store is raised before it is served.
 */
export type FoundFormat = 1 | StoreFormat;

/** The format of a store without encryption. */
export const DEFAULT_FORMAT = 2 satisfies StoreFormat;

/** The formats that a process serves. */
export interface FormatRange {
  /** 3 for a sidecar that encrypts. A new store gets this format. */
  readonly min: StoreFormat;
  /** 3 for a sidecar with a key file. */
  readonly max: StoreFormat;
}

/** The range of a sidecar without a key file. */
export const PLAIN_FORMATS: FormatRange = { min: DEFAULT_FORMAT, max: DEFAULT_FORMAT };
/** The range of a sidecar that only decrypts, and of `onceward copy`, which never reads a payload. */
export const ALL_FORMATS: FormatRange = { min: DEFAULT_FORMAT, max: 3 };

/** The lowest format that can hold data of all these formats. */
export function highestFormat(...formats: readonly (FoundFormat | undefined)[]): StoreFormat {
  return formats.includes(3) ? 3 : DEFAULT_FORMAT;
}
