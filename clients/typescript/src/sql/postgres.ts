/** Tracks PostgreSQL transactions. After any SQL error, PostgreSQL turns COMMIT into a rollback without an error. */
import type { EventEmitter } from "node:events";
import { hasMethod } from "../lazy.ts";
import type { Maybe } from "../maybe.ts";
import { shared } from "../shared.ts";
import { errorCode, idOf, type Run, stateAfter, type TransactionState, type Watch } from "./session.ts";

export interface PgClient {
  /** `I` is idle, `T` in a transaction, `E` in a failed transaction. `pg` has this method since 8.21. */
  getTransactionStatus?(): string | null;
  /** Emits the protocol's messages, for extensions such as cursors. The native client does not have it. */
  readonly connection?: EventEmitter;
  on?(event: "drain", listener: () => void): unknown;
  off?(event: "drain", listener: () => void): unknown;
}

export const IN_FAILED_TRANSACTION = "25P02";

export function isPg(client: object): boolean {
  return hasMethod(client, "getTransactionStatus") || hasMethod(client, "escapeIdentifier");
}

export function isPgOpen(client: PgClient): boolean | undefined {
  const status = client.getTransactionStatus?.();
  return typeof status === "string" ? status !== "I" : undefined;
}

/** Like {@link isPgOpen}, but queries the server if this version of `pg` does not track the status. */
export function askPgOpen(client: PgClient, run: Run): Maybe<boolean | undefined> {
  return client.getTransactionStatus === undefined && isPg(client) ? isConstant(run, "now()") : isPgOpen(client);
}

/** Whether a transaction is open, for a driver that cannot tell. */
export function hasConstantId(run: Run): Promise<boolean> {
  return isConstant(run, "txid_current()");
}

/**
 * Whether a transaction is open. Reads `expression` twice: it has the same value both times only within a transaction.
 */
async function isConstant(run: Run, expression: string): Promise<boolean> {
  const read = async () => (await run(`SELECT ${expression}::text AS value`)).rows?.[0]?.value;
  try {
    const first = await read();
    return first === (await read());
  } catch (error) {
    if (errorCode(error) === IN_FAILED_TRANSACTION) return true;
    throw error;
  }
}

/** The current watch of each connection. All effects in one transaction share it, so it adds only one listener. */
const watches = shared("pgWatches", () => new WeakMap<PgClient, Watch>());

/**
 * Tracks a `pg` transaction by the status that the server reports after each query, so it needs no query of its own. It
 * prefers the `readyForQuery` message to the `drain` event. `pg` skips `drain` if the COMMIT is queued before the
 * status of a failed query has arrived, and the failure would then be missed.
 */
export function watchPg(client: PgClient): Watch | undefined {
  const messages = isPg(client) ? client.connection : undefined;
  if (messages === undefined && client.getTransactionStatus === undefined) return undefined;
  const known = watches.get(client);
  if (known?.state() === "open") return known;
  let current: TransactionState = "open";
  let hasFailed = false;
  const see = ({ status }: { readonly status: string | null | undefined }) => {
    if (current !== "open" || typeof status !== "string") return;
    if (status === "I") {
      current = hasFailed ? "rolledBack" : "ended";
      messages?.off("readyForQuery", see);
      client.off?.("drain", state);
    }
    hasFailed = status === "E";
  };
  const state = (): TransactionState => {
    see({ status: client.getTransactionStatus?.() });
    return current;
  };
  if (messages === undefined) client.on?.("drain", state);
  else messages.on("readyForQuery", see);
  const watch = { id: idOf(state), state };
  watches.set(client, watch);
  return watch;
}

const TRANSACTION =
  "SELECT txid_current()::text AS id, (EXTRACT(EPOCH FROM clock_timestamp() - now()) * 1000)::text AS age";
/** Allows for the database's clock running faster than this process's. */
const CLOCK_RATE_MAX = 1.01;

/**
 * Tracks a transaction by querying the server, for a library that exposes neither its connection nor the state of its
 * transaction. Most such libraries reject queries once the transaction has ended. The query then runs on
 * `otherConnection`, if there is one.
 */
export async function watchByQuery(run: Run, otherConnection?: Run): Promise<Watch> {
  const row = (await run(TRANSACTION)).rows?.[0];
  const id = BigInt(String(row?.id));
  const beganAt = performance.now() - Number(row?.age) / CLOCK_RATE_MAX;
  const ask = async (on: Run): Promise<TransactionState> => {
    const status = (await on(`SELECT txid_status(${id}) AS status`)).rows?.[0]?.status;
    if (status === "committed") return "ended";
    return status === "aborted" ? "rolledBack" : "open";
  };
  const afterError = (error: unknown, startedAt: number) => {
    const state = stateAfter(error);
    if (state !== "open" && otherConnection !== undefined) return ask(otherConnection);
    // A transaction that began before the effect should still be open, so the error probably means a lost connection
    // and not a commit. Report `open`, which leaves the outcome unknown.
    return state === "ended" && beganAt < startedAt ? "open" : state;
  };
  const state = (startedAt = 0) => ask(run).catch((error: unknown) => afterError(error, startedAt));
  return { id: String(id), seesRollback: true, state };
}
