/** A client for unit tests, which needs no sidecar. The module can stand in for `@onceward/client` in a mock. */
import { clientOver, type OpenOptions } from "./client.ts";
import { memoryCalls, needsSidecar, type Records } from "./memory.ts";
import type { Onceward } from "./onceward.ts";
import { shared } from "./shared.ts";

// Not through index.ts: where this module is the mock of that one, importing it would be circular.
export { ConsumerStopped } from "./consumer.ts";
export { Fatal, Retryable } from "./effect-errors.ts";
export { OncewardError } from "./errors.ts";
export { Heartbeat, LeaseLost } from "./heartbeat.ts";
export { NotRun, NotStored } from "./once-errors.ts";
export { RunError } from "./run.ts";
export { SCHEMA } from "./sql/effect-row.ts";

/** Each client replaces its records when it finds that this has changed, so no list keeps the clients alive. */
const resets = shared("testingResets", () => ({ count: 0 }));

/**
 * Opens a client with its own empty records, in memory. Only the option `namespace` applies. Ordering, leases,
 * sequences, `enqueue` and administration need a sidecar, and are rejected.
 */
export function openOnceward(options?: OpenOptions): Onceward {
  let current = { records: new Map() as Records, resets: resets.count };
  const records = () => {
    if (current.resets !== resets.count) current = { records: new Map(), resets: resets.count };
    return current.records;
  };
  const client = clientOver(
    memoryCalls(records),
    (rpc) => Promise.reject(needsSidecar(rpc)),
    options?.namespace,
    () => {},
  );
  return Object.assign(client, { health: async () => "serving" as const });
}

/** Deletes the records of every client from this module. Call it before each test if clients outlive a test. */
export function resetOnceward(): void {
  resets.count++;
}
