/**
 * One caller who charges an order as docs/reference/effect-rows.md says. As a program it waits for a line before each
 * step, so that it can be killed there: see callers.ts.
 */
import { createInterface } from "node:readline";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import type { DatabasePlace } from "../support/database.ts";
import { openSql, type Sql, withValues } from "../support/sql.ts";

export interface Charge {
  /** Where the sidecar listens. */
  readonly sidecar: string;
  readonly database: DatabasePlace;
  /** The transaction of the page, a statement each. */
  readonly statements: readonly string[];
  /** What the page's names stand for. */
  readonly values: { readonly id: string; readonly result: string; readonly account: number };
  readonly key: string;
  readonly leaseMs: number;
  /** The card is declined: the row is written, and the effect left out. */
  readonly declined?: boolean;
}

/** What a caller is about to do: the first word of a statement, or a call to the sidecar. */
export type Step = "Begin" | "BEGIN" | "INSERT" | "UPDATE" | "COMMIT" | "SELECT" | "Complete" | "end";

/** Longest wait for the sidecar, and for the lease of whoever was here before, ms. */
const WAIT_MS = 20_000;

/** Runs the whole course; `turn` is awaited before each step. What the sidecar said last, and the result. */
export async function charge(given: Charge, turn: (step: Step) => Promise<void>): Promise<string> {
  const { key, leaseMs, declined = false } = given;
  const address = { operation: "charge", key };
  const onceward = openOnceward({ address: given.sidecar, timeoutMs: WAIT_MS });
  const sql = openSql(given.database);
  try {
    await turn("Begin");
    const begun = await onceward.begin(address, { leaseMs, waitMs: WAIT_MS, lapsePolicy: "takeOver" });
    if (begun.kind === "replay") return `replay ${begun.record.result?.body}`;
    if (begun.kind !== "started") throw new Error(`Begin was answered ${begun.kind}`);
    const body = await transact(sql, given, turn);
    await turn("Complete");
    const kind = declined ? "failed" : "succeeded";
    const completed = await onceward.complete(address, { token: begun.attempt.token, kind, result: { body } });
    await turn("end");
    return `${completed.kind} ${body}`;
  } finally {
    sql.close();
    onceward.close();
  }
}

/** Follows the comments of the page: if the INSERT writes nothing, the next statement is left out. */
async function transact(sql: Sql, given: Charge, turn: (step: Step) => Promise<void>): Promise<string> {
  let written = 0;
  let result = "";
  for (const statement of given.statements) {
    const step = stepOf(statement);
    if (step === "UPDATE" && (written === 0 || given.declined)) continue;
    await turn(step);
    const { changed, rows } = await sql.run(withValues(statement, given.values));
    if (step === "INSERT") written = changed;
    if (step === "SELECT") result = rows[0] ?? "";
  }
  return result;
}

function stepOf(statement: string): Step {
  const step = /^(BEGIN|INSERT|UPDATE|COMMIT|SELECT)\b/.exec(statement)?.[0];
  if (step === undefined) throw new Error(`the page has a step that nobody knows here: ${statement}`);
  return step as Step; // one of the five
}

if (import.meta.main) {
  const orders = createInterface(process.stdin)[Symbol.asyncIterator]();
  const told = async (step: Step) => {
    process.stdout.write(`${step}\n`);
    if ((await orders.next()).done) process.exit();
  };
  const said = await charge(JSON.parse(process.argv[2] ?? ""), told);
  process.stdout.write(`${said}\n`);
  process.exit();
}
