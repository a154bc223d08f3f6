/** The recipes in SQL. The comments in their blocks say how a caller continues. */
import type pg from "pg";
import { Fatal } from "../../../clients/typescript/src/index.ts";
import { downstreamKeyOf } from "../../../src/reconcile/downstream-key.ts";
import { withValues } from "../../support/sql.ts";
import { page, sqlOf } from "../followed.ts";
import type { Host } from "./host.ts";
import { named, PAYMENTS } from "./once.ts";
import type { Recipe } from "./recipe.ts";

/** Runs the statements on one connection, and rolls back after an error. */
async function connected<T>({ pool }: Host, work: (tx: pg.PoolClient) => Promise<T>): Promise<T> {
  const tx = await pool.connect();
  try {
    return await work(tx);
  } catch (error) {
    await tx.query("ROLLBACK");
    throw error;
  } finally {
    tx.release();
  }
}

/** Runs each statement, and follows a comment below it that starts with "0 rows" or "Not your token". */
async function follow(tx: pg.PoolClient, sql: string, values: Record<string, string | number>): Promise<void> {
  let skips = false;
  for (const [, statement = "", comment = ""] of sql.matchAll(/([^;]+;)\n(-- .*)?/g)) {
    if (skips) {
      skips = false;
      continue;
    }
    const { rowCount, rows } = await tx.query(withValues(statement, values));
    if (comment.startsWith("-- Not your token") && rows[0].token !== values.token) throw new Error(comment);
    if (!comment.startsWith("-- 0 rows") || rowCount !== 0) continue;
    if (comment.includes("Roll back")) throw new Fatal(comment);
    skips = /skip the next statement/i.test(comment);
  }
}

const ACCOUNT = {
  tables: "CREATE TABLE accounts (id INT, balance INT)",
  seed: "INSERT INTO accounts VALUES (1, 1000)",
  read: "SELECT balance::text FROM accounts",
  intents: PAYMENTS,
  hasNoFingerprint: true,
} as const;

const effectRow: Recipe = {
  ...named("effect-row"),
  ...ACCOUNT,
  open: (code, host) => (payment) => {
    const address = { namespace: "default", operation: "debit", stream: "", key: payment.id };
    const values = { id: downstreamKeyOf(address), result: "receipt", account: 1 };
    const effect = () => connected(host, (tx) => follow(tx, code, values)).then(() => undefined);
    return host.onceward.run(address, { lapsePolicy: "takeOver" }, effect);
  },
  rows: [["900"], ["800"]],
};

const processedEvents: Recipe = {
  ...named("processed-events"),
  ...ACCOUNT,
  tables: `${ACCOUNT.tables}; ${sqlOf(page("docs/inbox.md"))[0]}`,
  open: (code, host) => (event) =>
    connected(host, (tx) => follow(tx, code, { id: event.id, cents: Number(event.cents), account: 1 })),
  rows: [["1100"], ["1130"]],
};

/** Runs a statement of a lease's holder, and returns the rows. */
type Guarded = (token: string, statement: string) => Promise<pg.QueryResultRow[]>;

/** Under a lease, reads a list and writes it back with one more member. A lost update loses a member. */
export function addingMembers(guard: (code: string, host: Host) => Guarded): Recipe["open"] {
  return (code, host) => async (intent) => {
    const taken = await host.onceward.leases.acquire({ resource: "account/17" });
    if (taken.kind !== "acquired") throw new Error("the lease is held");
    const run = (statement: string) => guard(code, host)(String(taken.lease.token), statement);
    try {
      const [{ members = [] } = {}] = await run("SELECT members FROM accounts");
      await run(`UPDATE accounts SET members = '{${[...new Set([...members, intent.id])]}}'`);
    } finally {
      await taken.lease.release();
    }
  };
}

export const FENCES_TABLE = `CREATE TABLE ${/`(fences \(.*?)`/.exec(page("docs/leases.md"))?.[1]}`;

export const fence: Recipe = {
  ...named("fence"),
  open: addingMembers(
    (code, host) => (token, statement) =>
      connected(host, async (tx) => {
        await tx.query("BEGIN");
        await follow(tx, code, { resource: "account/17", token });
        const { rows, rowCount } = await tx.query(statement);
        if (rowCount === 0) throw new Fatal("no such account");
        await tx.query("COMMIT");
        return rows;
      }),
  ),
  tables: `${FENCES_TABLE}; CREATE TABLE accounts (members TEXT[], last_token BIGINT)`,
  // `fences` is empty in every trial.
  seed: "INSERT INTO accounts VALUES ('{}', 0)",
  read: "SELECT unnest(members) FROM accounts",
  intents: [{ id: "a" }, { id: "b" }],
  rows: [["a"], ["a", "b"]],
  hasNoFingerprint: true,
};

export const STATEMENTS = [effectRow, processedEvents, fence];
