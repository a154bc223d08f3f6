/** Tracks PostgreSQL transactions. After any SQL error, PostgreSQL turns COMMIT into a rollback without an error. */
import { shared } from "../shared.ts";
import { errorCode, idOf, type Run, type TransactionState, type Watch } from "./session.ts";

export interface PgClient {
  /** `I` is idle, `T` in a transaction, `E` in a failed transaction. Older versions of `pg` lack this method. */
  getTransactionStatus?(): string | null;
  on?(event: "drain", listener: () => void): unknown;
  off?(event: "drain", listener: () => void): unknown;
}

export function isPgOpen(client: PgClient): boolean | undefined {
  const status = client.getTransactionStatus?.();
  return typeof status === "string" ? status !== "I" : undefined;
}

/** One listener per transaction, however many effects it contains. */
const watches = shared("pgWatches", () => new WeakMap<PgClient, Watch>());

/** Follows the status that `pg` reports after each query, so it costs no query of its own. */
export function watchPg(client: PgClient): Watch | undefined {
  if (client.getTransactionStatus === undefined) return undefined;
  const known = watches.get(client);
  if (known?.state() === "open") return known;
  let current: TransactionState = "open";
  let hasFailed = false;
  const state = (): TransactionState => {
    if (current !== "open") return current;
    const status = client.getTransactionStatus?.();
    if (status === "I") {
      current = hasFailed ? "rolledBack" : "ended";
      client.off?.("drain", state);
    }
    hasFailed = status === "E";
    return current;
  };
  client.on?.("drain", state);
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
