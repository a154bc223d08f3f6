/** A sidecar's responses for a given history, so that a test can choose the times. `test/cli/verify` uses real ones. */
import type { JournalHole } from "../../src/reconcile/holes.ts";
import type { ReadCall } from "../../src/reconcile/verify-records.ts";
import { DAY, unknown } from "./compare.ts";

export const HOUR = 3_600_000;
export const NOON = DAY.from + 12 * HOUR;

export interface Life {
  readonly key: string;
  readonly stream?: string;
  /** By default `SUCCEEDED`. */
  readonly state?: string;
  readonly ending?: string;
  readonly attempts?: number;
  /** By default noon of {@link DAY}. */
  readonly created?: number;
  /** By default a second later. */
  readonly finished?: number;
  /** Get no longer finds it. */
  readonly isExpired?: boolean;
}

interface Request {
  readonly operation: string;
  readonly states?: readonly string[];
  readonly finishedAfterMs: number;
  readonly startedBeforeMs: number;
  readonly pageSize: number;
  readonly pageToken: string;
  readonly address: { readonly operation: string; readonly key: string };
}

export function journalOf(lives: readonly (string | Life)[], holes: readonly JournalHole[] = []) {
  const all = lives.map((life) => {
    const one: Life = typeof life === "string" ? { key: life } : life;
    const { key, stream, state = "SUCCEEDED", created = NOON, finished = created + 1000 } = one;
    const isFinished = state === "SUCCEEDED" || state === "FAILED";
    const times = { createdAt: iso(created), finishedAt: isFinished ? iso(finished) : undefined };
    return { ending: "COMPLETED", attempts: 1, ...one, ...times, state, address: unknown(key, stream).address };
  });
  const seen = { calls: [] as string[], outcomes: 0 };
  const respond = (rpc: string, request: Request) => {
    seen.calls.push(rpc);
    const own = (request.address ?? request).operation === "charge" ? all : [];
    if (rpc.endsWith("Get")) return { record: own.find((one) => one.key === request.address.key && !one.isExpired) };
    if (rpc.endsWith("ListRecords")) return { records: own.filter(({ finishedAt }) => finishedAt === undefined) };
    const matching = own.filter(
      ({ state, createdAt, finishedAt = "" }) =>
        Date.parse(finishedAt) >= request.finishedAfterMs &&
        Date.parse(createdAt) < request.startedBeforeMs &&
        (request.states?.includes(state) ?? true),
    );
    const end = Number(request.pageToken) + request.pageSize;
    const outcomes = matching.slice(Number(request.pageToken), end);
    seen.outcomes += outcomes.length;
    return { outcomes, holes, nextPageToken: end < matching.length ? String(end) : "" };
  };
  const call = (async (rpc: string, request: Request) => respond(rpc, request)) as unknown as ReadCall;
  return { call, seen };
}

export function iso(ms: number): string {
  return new Date(ms).toISOString();
}
