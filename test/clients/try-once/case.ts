/** The format of cases.yaml. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import type { Happening } from "./stage.ts";

export type ClientName = "typescript" | "asyncio" | "blocking";

/** An effect reports its run, does its `inner` call and its `row`, and then `ends`, by default with "receipt". */
export interface Effect {
  /** A call of `once` with a downstream key. Its error passes, is `ignored`, or is `wrapped` in a `Retryable`. */
  readonly inner?: { readonly effect?: Effect; readonly options?: object; readonly caught?: "ignored" | "wrapped" };
  /** A transaction with an effect row. With `corrupt`, the row of an earlier attempt is first made unreadable. */
  readonly row?: "write" | "corrupt";
  /** Writes in the caller's transaction, which commits unless the call throws. The last two then throw `Retryable`. */
  readonly open?: "firstTime" | "onceIn" | "rolledBack";
  readonly ends?: "unencodable" | "fatal" | "retryable" | "error" | "cancelled";
}

/** The options of `tryOnce`, with a name instead of the function `ask`. */
interface Options {
  readonly ask?: "happened" | "nothing" | "fails" | "cancelled";
  readonly [name: string]: unknown;
}

interface Call {
  readonly key?: string;
  readonly options?: Options;
  readonly effect?: Effect;
  readonly misuse?: "notAFunction" | "ordered" | "downstreamKey" | "cancelled" | "closed";
  /** What happens before the call, and while its effect runs. A fault ends with the call. */
  readonly before?: readonly Happening[];
  readonly meanwhile?: readonly Happening[];
  /** Fields of `Tried`, where `error` says whether there is one. Or `throws`: a `NotRun`'s outcome, or a type. */
  readonly expect: object;
  /** Replaces `expect` for Python's clients. */
  readonly python?: object;
}

/** What a driver gets. An effect reports its run with a POST to `provider` and its name. */
export interface DriverCall extends Call {
  readonly key: string;
  readonly provider: string;
  /** The path of a SQLite database that has the effect rows' table. */
  readonly database: string;
}

interface Case {
  readonly name: string;
  readonly only?: readonly ClientName[];
  /** They apply to every call. */
  readonly options?: Options;
  readonly calls: readonly Call[];
  readonly runs: Readonly<Record<string, number>>;
}

/** The cases of each row. */
export const TABLE: Readonly<Record<string, readonly Case[]>> = parse(
  readFileSync(new URL("cases.yaml", import.meta.url), "utf8"),
);
