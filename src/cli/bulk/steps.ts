/** Lists and changes many records with a progress line, for the bulk actions and `reconcile`. */
import { errorOfItem } from "../../../clients/typescript/src/details.ts";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { EXIT_CODE, type ExitCode } from "../../base/exit-code.ts";
import { PAGE_SIZE_MAX } from "../../base/limits.ts";
import { type Change, listAll, type RunDescription, runChanges, type Seen, type Tally } from "../../reconcile/bulk.ts";
import { errorHidesOutcome } from "../../reconcile/preview.ts";
import { CommandFailed, printError } from "../exit.ts";
import { printable } from "../format.ts";
import { ALLOW_OLD_ADVICE, type ConnectionOptions } from "../options.ts";
import { table } from "../output.ts";
import { openProgressLine } from "../progress.ts";
import { type CallSidecar, withClient } from "../sidecar.ts";
import { FILTER_FLAGS, type FilterOptions, filtersOf } from "./filters.ts";

const BAR_COLUMNS = 20;
const STOP_SIGNALS = ["SIGINT", "SIGTERM"] as const;

/** Lists the matching records. The inbox's are included only if `operation` names them. */
export function listSeen(options: ConnectionOptions & FilterOptions): Promise<Seen[]> {
  const progress = openProgressLine();
  const onProgress = (count: number) => progress.show(() => `listed ${count} records`);
  const request = { ...filtersOf(options), excludeInbox: options.operation === undefined, pageSize: PAGE_SIZE_MAX };
  const list = (call: CallSidecar) => {
    const page = (pageToken: string) => call("AdminService/ListRecords", { ...request, pageToken });
    return listAll(page, { onProgress, limit: options.limit, isSkipped: (seen) => errorHidesOutcome(seen, options) });
  };
  return withClient(options, list, { typed: FILTER_FLAGS }).finally(() => progress.clear());
}

export interface Applied<Target> extends Omit<Tally<Target>, "error"> {
  readonly exit: ExitCode;
}

/** Changes the targets as one audited run. A signal or a failed call stops it, and is reported on stderr. */
export async function applyToAll<Target>(
  options: ConnectionOptions,
  run: RunDescription,
  targets: readonly Target[],
  changeOf: (target: Target) => Change,
): Promise<Applied<Target>> {
  const progress = openProgressLine();
  const onProgress = (count: number) => progress.show(() => bar(count, targets.length));
  const stop = new AbortController();
  const onSignal = () => stop.abort();
  for (const signal of STOP_SIGNALS) process.once(signal, onSignal);
  let tally: Tally<Target> = { runId: undefined, done: [], skipped: [], tooOld: [], left: targets.length };
  let exit: ExitCode = EXIT_CODE.done;
  try {
    await withClient(options, async (call) => {
      tally = await runChanges({ call, errorOf }, run, targets, changeOf, {
        onProgress,
        signal: stop.signal,
      });
      progress.clear();
      if (tally.error !== undefined) throw tally.error;
    });
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    for (const line of error.lines) printError(line);
    exit = error.exitCode;
  } finally {
    for (const signal of STOP_SIGNALS) process.off(signal, onSignal);
  }
  const { runId, done, skipped, tooOld, left } = tally;
  if (tooOld.length > 0) printError(`did not retry ${records(tooOld.length, "old")}. ${ALLOW_OLD_ADVICE}`);
  // A rejected request, such as one without the role, would be rejected again.
  const next = exit === EXIT_CODE.usage ? "Fix the error above, and run the command again" : "Run the command again";
  if (left > 0) printError(`stopped with ${records(left)} left. ${next} to continue`);
  exit ||= done.length < targets.length ? EXIT_CODE.no : EXIT_CODE.done;
  return { runId, done, skipped, tooOld, left, exit };
}

/** The error of one change, as the single call would have thrown it. */
export function errorOf({ code, message, details }: Messages["Status"]): Error {
  const packed = details.map(({ type_url, value, valueBase64 = "" }) => ({
    type_url,
    value: value === undefined ? Buffer.from(valueBase64, "base64") : Buffer.from(value),
  }));
  return errorOfItem({ code, message, details: packed });
}

export function records(count: number, kind = ""): string {
  return `${count} ${kind}${kind && " "}${count === 1 ? "record" : "records"}`;
}

/** The first `max` records as a table, with one more column. */
export function recordTable(all: readonly (readonly [Seen, string])[], column: string, max: number): string {
  const rows = all.slice(0, max).map(([{ address }, text]) => {
    return [address.key, address.operation, address.stream, text].map((cell) => printable(cell));
  });
  const more = all.length > max ? `\nand ${all.length - max} more; --json lists all` : "";
  return table(["KEY", "OPERATION", "STREAM", column], rows) + more;
}

function bar(count: number, total: number): string {
  return `[${"#".repeat(Math.floor((BAR_COLUMNS * count) / total)).padEnd(BAR_COLUMNS)}] ${count} of ${total}`;
}
