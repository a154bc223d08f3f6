/** Reads what the sidecar knows about a period, at a cost that does not depend on the rest of the journal. */
import { KEY_BYTES_MAX, PAGE_SIZE_MAX } from "../base/limits.ts";
import { type Address, listAll } from "./bulk.ts";
import type { JournalHole } from "./holes.ts";
import type { Period } from "./period.ts";

interface Listed {
  readonly address?: Address | undefined;
  readonly state: string;
  readonly attempts: number;
  readonly ending?: string | undefined;
  readonly createdAt?: string | undefined;
  readonly finishedAt?: string | undefined;
}

interface OutcomePage {
  readonly outcomes: readonly Listed[];
  readonly holes: readonly JournalHole[];
  readonly nextPageToken: string;
}

interface Limits {
  readonly signal?: AbortSignal;
}

/** The most keys of one kind to look up, each with a call of its own. */
export const LOOKUPS_MAX = 1000;

/** How the CLI or the console calls the sidecar. The role `observer` is enough. */
export interface ReadCall {
  (rpc: "AdminService/ListOutcomes", request: object, limits: Limits): Promise<OutcomePage>;
  (rpc: "AdminService/ListRecords", request: object, limits: Limits): ReturnType<Parameters<typeof listAll>[0]>;
  (rpc: "IdempotencyService/Get", request: object, limits: Limits): Promise<{ readonly record?: Listed | undefined }>;
}

export interface Progress {
  /** Called with a text such as `listed 3000 outcomes`. A file reports its own progress. */
  readonly onProgress?: ((text: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export type Scope = Pick<Address, "namespace" | "operation">;

/** One life of a record. Times are in milliseconds since 1970. */
export interface Known {
  readonly state: string;
  readonly attempts: number;
  readonly isAmended: boolean;
  readonly createdAt: number;
  /** Infinite for an unfinished record. */
  readonly finishedAt: number;
}

export interface History {
  readonly address: Address;
  /** A key has several after Forget, or if it ran again after its record had expired. */
  readonly known: Known[];
}

/** Reads the unfinished records, and the outcomes of all records that were open during the period. */
export async function readHistories(
  call: ReadCall,
  { namespace, operation }: Scope,
  period: Period,
  progress: Progress,
): Promise<{ readonly histories: readonly History[]; readonly holes: readonly JournalHole[] }> {
  const { onProgress, signal } = progress;
  // This comes first, or a record that finishes between the two lists would be in neither.
  const request = { namespace, operation, pageSize: PAGE_SIZE_MAX };
  const unfinished = await listAll(
    (pageToken) => call("AdminService/ListRecords", { ...request, pageToken }, limitsOf(progress)),
    { signal, onProgress: (count) => onProgress?.(`listed ${count} unfinished records`) },
  );
  const histories = new Map<string, History>();
  const add = (address: Address, known: Known) => {
    const id = JSON.stringify([address.stream, address.key]);
    const history = histories.get(id);
    if (history === undefined) histories.set(id, { address, known: [known] });
    else if (!history.known.some((one) => isSameRun(one, known))) history.known.push(known);
  };
  let holes: readonly JournalHole[] = [];
  for await (const page of outcomePages(call, { namespace, operation }, period, progress)) {
    for (const outcome of page.outcomes) if (outcome.address) add(outcome.address, knownOf(outcome));
    // Rows may expire during a long listing.
    holes = page.holes;
  }
  for (const record of unfinished) add(record.address, knownOf({ ...record, attempts: 1 }));
  return { histories: [...histories.values()], holes };
}

/** The outcomes of the records that were open during the period, however much later they finished. */
export async function* outcomePages(
  call: ReadCall,
  filter: Scope & { readonly states?: readonly string[] },
  { from, to }: Period,
  progress: Progress,
): AsyncGenerator<OutcomePage> {
  const request = { ...filter, finishedAfterMs: Math.max(0, from), startedBeforeMs: to, pageSize: PAGE_SIZE_MAX };
  let count = 0;
  let pageToken = "";
  do {
    progress.signal?.throwIfAborted();
    const page = await call("AdminService/ListOutcomes", { ...request, pageToken }, limitsOf(progress));
    count += page.outcomes.length;
    progress.onProgress?.(`listed ${count} outcomes`);
    yield page;
    pageToken = page.nextPageToken;
  } while (pageToken !== "");
}

/** The record whose own key is this text, if it still exists. */
export async function lookUp(
  call: ReadCall,
  { namespace, operation }: Scope,
  key: string,
  progress: Progress,
): Promise<Known | undefined> {
  progress.signal?.throwIfAborted();
  if (!/^\P{Cc}+$/u.test(key) || new TextEncoder().encode(key).length > KEY_BYTES_MAX) return undefined;
  const address = { namespace, operation, stream: "", key };
  const { record } = await call("IdempotencyService/Get", { address }, limitsOf(progress));
  return record && knownOf(record);
}

/** A record may finish during the listing. And if Redis loses an outcome but not its row, the retry adds another. */
function isSameRun(listed: Known, next: Known): boolean {
  return listed.createdAt === next.createdAt && (!isFinished(next) || listed.attempts === next.attempts);
}

export function isFinished({ finishedAt }: Known): boolean {
  return Number.isFinite(finishedAt);
}

function knownOf({ state, attempts, ending, createdAt = "", finishedAt }: Listed): Known {
  return {
    state,
    attempts,
    isAmended: ending === "AMENDED",
    createdAt: Date.parse(createdAt),
    finishedAt: finishedAt ? Date.parse(finishedAt) : Number.POSITIVE_INFINITY,
  };
}

function limitsOf({ signal }: Progress): Limits {
  return signal === undefined ? {} : { signal };
}
