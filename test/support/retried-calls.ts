/** The calls whose retry reports success, although it finds the first call's write and changes nothing. */
import type { IdempotencyStore } from "../../src/store/port.ts";
import { HOUR } from "./commands.ts";
import { TestQueue } from "./inbox-queue.ts";
import { live } from "./redis-lab.ts";
import { subjectOf } from "./subject.ts";

interface RetriedCall {
  readonly name: string;
  /** `token` is the result of {@link prepareCalls}. */
  readonly send: (store: IdempotencyStore, token: bigint) => Promise<unknown>;
  /** What `send` returns the second time. */
  readonly retried: unknown;
}

const namespace = "retries";
const ADVANCE = { mode: "strict_next", sequence: 1n, expected: 0n, epoch: 0n, tiebreak: 0n, attemptId: "a" } as const;
const record = (store: IdempotencyStore, key = "running") => subjectOf(live(store), { namespace, key });
const queue = async (store: IdempotencyStore) => new TestQueue(await store.inbox.open(), { namespace });
const kindOf = async (outcome: Promise<{ readonly kind: string }>) => (await outcome).kind;

/** Stores the event and the attempt that the calls refer to, and returns the attempt's token. */
export async function prepareCalls(store: IdempotencyStore): Promise<bigint> {
  await (await queue(store)).add("stored");
  return (await record(store).start({ leaseMs: HOUR })).record.token;
}

export const RETRIED_CALLS: readonly RetriedCall[] = [
  {
    name: "Begin",
    send: (store) => kindOf(record(store, "new").begin({ attemptId: "mine", leaseMs: HOUR })),
    retried: "started",
  },
  { name: "Complete", send: (store, token) => kindOf(record(store).complete(token)), retried: "already_stored" },
  { name: "Release", send: (store, token) => kindOf(record(store).release(token)), retried: "released" },
  {
    name: "Checkpoint",
    async send(store, token) {
      const first = await kindOf(record(store).checkpoint(token, { step: 1n }));
      if (first === "saved") await record(store).checkpoint(token, { step: 2n });
      return first;
    },
    retried: "stale",
  },
  {
    name: "Advance",
    send: (store) => kindOf(store.sequences.advance({ namespace, stream: "s" }, ADVANCE)),
    retried: "advanced",
  },
  { name: "Enqueue", send: async (store) => (await queue(store)).add("new"), retried: "duplicate" },
  { name: "inbox replay", send: async (store) => (await queue(store)).replay("stored", "again"), retried: "present" },
  {
    name: "inbox pause",
    send: async (store) => (await store.inbox.open()).setPaused(await queue(store), true),
    retried: false,
  },
];
