/** Tracks PostgreSQL transactions. After any SQL error, PostgreSQL turns COMMIT into a rollback without an error. */
import type { EventEmitter } from "node:events";
import { hasMethod } from "../lazy.ts";
import type { Maybe } from "../maybe.ts";
import { shared } from "../shared.ts";
import { errorCode, idOf, type Run, type TransactionState, type Watch } from "./session.ts";

export interface PgClient {
  /** `I` is idle, `T` in a transaction, `E` in a failed transaction. `pg` has this method since 8.21. */
  getTransactionStatus?(): string | null;
  /** Emits the protocol's messages, for extensions such as cursors. The native client does not have it. */
  readonly connection?: EventEmitter;
  on?(event: "drain", listener: () => void): unknown;
  off?(event: "drain", listener: () => void): unknown;
}

const IN_FAILED_TRANSACTION = "25P02";

export function isPg(client: object): boolean {
  return hasMethod(client, "getTransactionStatus") || hasMethod(client, "escapeIdentifier");
}

export function isPgOpen(client: PgClient): boolean | undefined {
  const status = client.getTransactionStatus?.();
  return typeof status === "string" ? status !== "I" : undefined;
}

/** Like {@link isPgOpen}, but asks the server if `pg` is too old to know. */
export function askPgOpen(client: PgClient, run: Run): Maybe<boolean | undefined> {
  return client.getTransactionStatus === undefined && isPg(client) ? hasConstantTime(run) : isPgOpen(client);
}

/** `now()` is constant only within a transaction. */
async function hasConstantTime(run: Run): Promise<boolean> {
  const now = async () => (await run("SELECT now()::text AS at")).rows?.[0]?.at;
  try {
    const first = await now();
    return first === (await now());
  } catch (error) {
    if (errorCode(error) === IN_FAILED_TRANSACTION) return true;
    throw error;
  }
}

/** One listener per transaction, however many effects it contains. */
const watches = shared("pgWatches", () => new WeakMap<PgClient, Watch>());

/**
 * Follows the status that the server reports after each query, so it costs no query of its own. `drain` alone is not
 * enough: `pg` skips it when the COMMIT is queued before the failed query's status has arrived.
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

export async function transactionId(run: Run): Promise<bigint> {
  const { rows } = await run("SELECT txid_current()::text AS id");
  return BigInt(String(rows?.[0]?.id));
}

/** Asks the server, for an ORM that exposes neither its connection nor the state of its transaction. */
export async function watchByQuery(run: Run): Promise<Watch> {
  const id = await transactionId(run);
  return {
    id: String(id),
    async state() {
      try {
        const status = (await run(`SELECT txid_status(${id}) AS status`)).rows?.[0]?.status;
        if (status === "committed") return "ended";
        return status === "aborted" ? "rolledBack" : "open";
      } catch (error) {
        // Postgres.js rejects queries on a finished transaction, and itself throws if COMMIT was a rollback.
        if (errorCode(error) === "UNSAFE_TRANSACTION") return "ended";
        throw error;
      }
    },
  };
}
