/**
 * The version of a store's data format. Format 1 is what the first releases read. Format 2 adds optional record fields
 * such as the attempt history, compressed bodies and smaller tombstones. Only `onceward upgrade` raises the format of a
 * store that has data.
 */
export type StoreFormat = 1 | 2;

/** The highest format that this version supports. */
export const LATEST_FORMAT = 2 satisfies StoreFormat;
