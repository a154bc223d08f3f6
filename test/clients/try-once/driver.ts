/** Makes one call of cases.yaml with the TypeScript client. ../python/try_once_driver.py is its counterpart. */
import { DatabaseSync } from "node:sqlite";
import {
  Fatal,
  NotRun,
  type OnceAttempt,
  type Onceward,
  openOnceward,
  Retryable,
  type Tried,
  tryOnce,
} from "../../../clients/typescript/src/index.ts";
import { MINUTE } from "../../support/commands.ts";
import type { DriverCall, Effect } from "./case.ts";
import { ADDRESS } from "./stage.ts";

const PATIENT = { leaseMs: 10 * MINUTE, waitMs: 0 };

interface Context {
  readonly client: Onceward;
  readonly call: DriverCall;
  readonly caller: AbortController;
  /** The caller's connection. */
  readonly own: DatabaseSync;
}

export async function drive(address: string, call: DriverCall): Promise<object> {
  const client = openOnceward({ address, timeoutMs: MINUTE });
  using own = new DatabaseSync(call.database);
  try {
    own.exec("BEGIN");
    const tried = await makeCall({ client, call, caller: new AbortController(), own });
    if (own.isTransaction) own.exec("COMMIT");
    return { ...tried, result: ("result" in tried && tried.result) || null, error: tried.error !== undefined };
  } catch (error) {
    return { throws: error instanceof NotRun ? error.outcome : Object(error).name };
  } finally {
    client.close();
  }
}

function makeCall(context: Context): Promise<Tried<unknown>> {
  const { client, call, caller } = context;
  const { ask, ...given } = call.options ?? {};
  const asks = {
    happened: () => ({ happened: true, result: "found" }) as const,
    nothing: () => ({ happened: false }) as const,
    fails: () => undefined,
    cancelled: (attempt: OnceAttempt) => cancel(caller, attempt),
  };
  const order = call.misuse === "ordered" && { stream: "orders", ordering: { mode: "strictNext", sequence: 1n } };
  const options = { ...PATIENT, ...given, ...order, ask: ask && asks[ask], signal: caller.signal };
  const effect = (attempt: OnceAttempt) => perform(context, "effect", call.effect ?? {}, attempt);
  // The cast stands for a caller without a type checker.
  const passed = call.misuse === "notAFunction" ? ("receipt" as never) : effect;
  const tryKey = (key: string) => tryOnce(client, ADDRESS.operation, key, passed, options);
  if (call.misuse === "cancelled") caller.abort();
  if (call.misuse === "closed") client.close();
  if (call.misuse !== "downstreamKey") return tryKey(call.key);
  return client.once("outer", call.key, (attempt) => tryKey(attempt.downstreamKeyOf("inner")), PATIENT);
}

function busy(): never {
  throw new Retryable("busy", { retryAfterMs: MINUTE });
}

function cancel(caller: AbortController, attempt: OnceAttempt): never {
  caller.abort();
  throw attempt.signal.reason;
}

async function perform(context: Context, name: string, effect: Effect, attempt: OnceAttempt): Promise<unknown> {
  const { client, call, caller } = context;
  const { inner, row, ends } = effect;
  const report = (run: string) => fetch(call.provider + run, { method: "POST" }).then((response) => response.text());
  await report(name);
  if (inner !== undefined) {
    const part = (own: OnceAttempt) => perform(context, "inner", inner.effect ?? {}, own);
    await client
      .once("inner", attempt.downstreamKeyOf("inner"), part, { ...PATIENT, ...inner.options })
      .catch((cause: unknown) => {
        if (inner.caught === "wrapped") throw new Retryable("a part failed", { cause });
        if (inner.caught !== "ignored") throw cause;
      });
  }
  if (row !== undefined) {
    using database = new DatabaseSync(call.database);
    if (row === "corrupt") database.exec("UPDATE onceward_effects SET result = '{'");
    let reported: Promise<string> | undefined;
    const write = () => {
      reported = report("row");
    };
    await attempt.inTx(database, write, "debit");
    await reported;
  }
  if (effect.open !== undefined) {
    if (effect.open !== "firstTime" || attempt.firstTime(context.own)) await report("row");
    try {
      if (effect.open !== "firstTime") attempt.onceIn(context.own, busy);
    } finally {
      if (effect.open === "rolledBack") context.own.exec("ROLLBACK");
    }
  }
  if (ends === "fatal") throw new Fatal("declined");
  if (ends === "retryable") busy();
  if (ends === "error") throw new Error("the response was lost");
  if (ends === "cancelled") cancel(caller, attempt);
  return ends === "unencodable" ? { toJSON: () => JSON.parse("{") } : "receipt";
}
