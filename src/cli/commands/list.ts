import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { EXIT_CODE } from "../../base/exit-code.ts";
import { PAGE_SIZE_MAX, TOMBSTONE_MS_MAX } from "../../base/limits.ts";
import type { DurationMs } from "../../base/units.ts";
import { duration, integer } from "../../config/values.ts";
import { cutToWidth } from "../columns.ts";
import { printError, withExitCode } from "../exit.ts";
import { printable, relative, timestampToMs } from "../format.ts";
import {
  type ConnectionOptions,
  parseState,
  parseWith,
  type UnfinishedState,
  withConnection,
  withExample,
  withNamespace,
} from "../options.ts";
import { print, printJsonLines, table } from "../output.ts";
import { stateOf } from "../record.ts";
import { type CallSidecar, withClient } from "../sidecar.ts";

interface ListOptions extends ConnectionOptions {
  readonly namespace: string;
  readonly state?: readonly UnfinishedState[];
  readonly olderThan?: DurationMs;
  readonly limit?: number;
}

/** How many rows share the widths of their columns and a head; more are not held back. */
const ROWS_PER_TABLE = PAGE_SIZE_MAX;
/**
 * Most columns of an owner or an error in a table. Nobody finds a record by them, and `get` and `--json` show all of
 * it.
 */
const CELL_MAX = 60;
const HEAD = ["KEY", "OPERATION", "STREAM", "STATE", "ATTEMPTS", "UPDATED", "LEASE", "TOKEN", "OWNER", "LAST ERROR"];

export function listCommand(): Command {
  const command = withNamespace(new Command("list"))
    .description("Lists all unfinished records of a namespace. Use get to read a finished record.")
    .option("--state <state>", "filter by in-progress, unknown, retryable or dead-lettered; repeatable", parseState)
    .option(
      "--older-than <duration>",
      "only records unchanged for this long",
      parseWith(duration({ min: 0, max: TOMBSTONE_MS_MAX })),
    )
    .option("--limit <n>", "maximum number of records", parseWith(integer({ min: 1, max: Number.MAX_SAFE_INTEGER })));
  withConnection(command).addHelpText("after", "\nWith --json, prints one object per line for each record.");
  return withExample(command, "onceward list --namespace payments --state unknown --older-than 5m").action(
    withExitCode(list),
  );
}

async function list(options: ListOptions) {
  const printer = options.json ? linePrinter() : tablePrinter();
  await withClient(options, async (call) => {
    for await (const records of pages(call, options)) printer.add(records);
  });
  if (printer.end() === 0) printError(`no matching unfinished records in namespace ${printable(options.namespace)}`);
  return EXIT_CODE.done;
}

/** The pages one after the other, until the last or until the limit is reached. */
async function* pages(call: CallSidecar, options: ListOptions) {
  const { namespace, state: states = [], olderThan: olderThanMs = 0, limit = Number.POSITIVE_INFINITY } = options;
  let left = limit;
  let pageToken = "";
  do {
    const pageSize = Math.min(left, PAGE_SIZE_MAX);
    const request = { namespace, states: [...states], olderThanMs, pageSize, pageToken };
    const { records, nextPageToken } = await call("AdminService/ListRecords", request);
    yield records.slice(0, left);
    left -= records.length;
    pageToken = nextPageToken;
  } while (pageToken !== "" && left > 0);
}

interface Printer {
  add(records: readonly Messages["Record"][]): void;
  /** Prints the rows that are left, and returns how many there were in all. */
  end(): number;
}

function linePrinter(): Printer {
  let count = 0;
  return {
    add(records) {
      printJsonLines(records);
      count += records.length;
    },
    end: () => count,
  };
}

function tablePrinter(): Printer {
  let count = 0;
  let held: string[][] = [];
  const flush = () => {
    if (held.length > 0) print(table(HEAD, held));
    held = [];
  };
  return {
    add(records) {
      const now = systemClock.now();
      held.push(...records.map((record) => cellsOf(record, now)));
      count += records.length;
      if (held.length >= ROWS_PER_TABLE) flush();
    },
    end() {
      flush();
      return count;
    },
  };
}

function cellsOf(record: Messages["Record"], now: number): string[] {
  const { address, attempts, updatedAt, leaseUntil, fencingToken, owner, lastError } = record;
  const when = (instant: typeof updatedAt) => (instant === undefined ? "" : relative(timestampToMs(instant), now));
  return [
    printable(address?.key ?? ""),
    printable(address?.operation ?? ""),
    printable(address?.stream ?? ""),
    stateOf(record),
    String(attempts),
    when(updatedAt),
    when(leaseUntil),
    // Only an operator gets the token.
    fencingToken === "0" ? "" : fencingToken,
    printable(cutToWidth(owner, CELL_MAX)),
    printable(cutToWidth(lastError, CELL_MAX)),
  ];
}
