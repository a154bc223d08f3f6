/**
 * Resolves or forgets many records, for the CLI and the console. There is no job in the store: each record gets its own
 * call, which does nothing if the record has changed since it was listed. So a run can be stopped and repeated.
 */

export interface Address {
  readonly namespace: string;
  readonly operation: string;
  readonly stream: string;
  readonly key: string;
}

/** A record as it was listed. 64-bit numbers and timestamps are strings, as in the API's JSON. */
export interface Seen {
  readonly address: Address;
  readonly state: string;
  readonly fencingToken: string;
  readonly updatedAt: string;
}

interface ListedPage {
  readonly records?: readonly {
    readonly address?: Partial<Address> | undefined;
    readonly state?: string | undefined;
    readonly fencingToken?: string | undefined;
    readonly updatedAt?: string | undefined;
  }[];
  readonly nextPageToken?: string;
  readonly supportsFilters?: boolean;
}

/** The list cannot be acted on. The message names the fix. */
export class BulkError extends Error {
  override readonly name = "BulkError";
}

export interface Watch {
  /** Called with the number of records so far. */
  readonly onProgress?: ((count: number) => void) | undefined;
  /** Stops the work after the calls that are in flight. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Lists all pages of ListRecords, or the first `limit` records. Each record is returned once, as it was last seen.
 * @throws {BulkError}
 */
export async function listAll(
  listPage: (pageToken: string) => Promise<ListedPage>,
  { onProgress, signal, limit = Number.POSITIVE_INFINITY }: Watch & { readonly limit?: number | undefined } = {},
): Promise<Seen[]> {
  const byAddress = new Map<string, Seen>();
  let pageToken = "";
  do {
    signal?.throwIfAborted();
    const page = await listPage(pageToken);
    // An older sidecar ignores the filters, and would change records that have changed since.
    if (!page.supportsFilters) throw new BulkError("this sidecar is too old for bulk actions: update it first");
    for (const { address: listed, state = "", fencingToken = "0", updatedAt = "" } of page.records ?? []) {
      const { namespace = "", operation = "", stream = "", key = "" } = listed ?? {};
      const address = { namespace, operation, stream, key };
      byAddress.set(JSON.stringify(address), { address, state, fencingToken, updatedAt });
      if (byAddress.size >= limit) return [...byAddress.values()];
    }
    onProgress?.(byAddress.size);
    pageToken = page.nextPageToken ?? "";
  } while (pageToken !== "");
  return [...byAddress.values()];
}

export interface Preview {
  readonly targets: readonly Seen[];
  /** Number of records with a live attempt. They are left alone. */
  readonly live: number;
  /** Number of targets whose effect may have happened, and so may run twice after a retry or forget. */
  readonly unknown: number;
  /** Number of dead-lettered targets. Those whose last attempt lapsed may run twice as well. */
  readonly deadLettered: number;
}

export function previewOf(records: readonly Seen[]): Preview {
  const targets = records.filter(({ state }) => state !== "IN_PROGRESS");
  const count = (wanted: string) => targets.filter(({ state }) => state === wanted).length;
  const live = records.length - targets.length;
  return { targets, live, unknown: count("UNKNOWN"), deadLettered: count("DEAD_LETTERED") };
}

/** The fields that make a Resolve or Forget apply only to the record as it was listed. */
export function onlyIfUnchanged({ address, fencingToken, updatedAt }: Seen) {
  return { address, fencingToken, seenUpdatedAtMs: String(Date.parse(updatedAt)) };
}

export interface Tally<Target> {
  readonly done: number;
  /** Targets that changed after they were listed. Nothing was done to them. */
  readonly changed: readonly Target[];
  /** Number of targets without a response, because the run was stopped or a call failed. */
  readonly left: number;
  /** The error of the first call that failed. No further call was started after it. */
  readonly error?: unknown;
}

const CALLS_IN_FLIGHT = 16;

/** Makes one Resolve or Forget call for each target. It never rejects: see {@link Tally.error}. */
export async function actOnAll<Target>(
  targets: readonly Target[],
  act: (target: Target) => Promise<{ readonly outcome?: string | undefined }>,
  { onProgress, signal }: Watch = {},
): Promise<Tally<Target>> {
  const queue = targets.values();
  const changed: Target[] = [];
  const errors: unknown[] = [];
  let done = 0;
  const work = async () => {
    for (const target of queue) {
      if (signal?.aborted || errors.length > 0) return;
      const { outcome } = await act(target);
      if (outcome === "RESOLVED" || outcome === "FORGOTTEN") done++;
      else changed.push(target);
      onProgress?.(done + changed.length);
    }
  };
  await Promise.all(Array.from({ length: CALLS_IN_FLIGHT }, () => work().catch((error) => errors.push(error))));
  const left = targets.length - done - changed.length;
  return { done, changed, left, ...(errors.length > 0 && { error: errors[0] }) };
}
