/** What `onceward copy` prints for people. */
import { assertNever } from "../../base/assert.ts";
import type { Estimate } from "../../store/copy/check.ts";
import type { CopyOutcome, Progress } from "../../store/copy/copy.ts";
import type { Counts } from "../../store/copy/items.ts";
import { formatBytes, formatDuration, printable } from "../format.ts";
import { formatFields, type OutputField } from "../output.ts";

export type CopyResult =
  | CopyOutcome
  | { readonly outcome: "ABORTED" | "NO_COPY" }
  | ({ readonly outcome: "BACKED_UP" } & Counts)
  | ({ readonly outcome: "CHECKED" } & Counts & Pick<Estimate, "bytes" | "redisBytes" | "durationMs">);

export function describeProgress(progress: Progress): string {
  switch (progress.step) {
    case "survey":
      return `checking the source: ${progress.seen} read`;
    case "clear":
      return "deleting the earlier copy from the target";
    case "changes":
      return `copying changes: ${progress.seen}`;
    case "records": {
      const [done, total] = [sum(progress.counts), sum(progress.survey)];
      return `copied ${done} of about ${total}, ${Math.min(99, Math.floor((100 * done) / Math.max(1, total)))}%`;
    }
    case "rest":
      return `copying the inbox and the audit log: ${progress.counts.events} of about ${progress.survey.events} events`;
    default:
      return assertNever(progress);
  }
}

function sum({ records, streams, events }: Counts): number {
  return records + streams + events;
}

export function describeResult(result: CopyResult, sides: { readonly from: string; readonly to?: string }): string {
  const [from, to] = [printable(sides.from), printable(sides.to ?? "")];
  const headlines: Readonly<Record<CopyResult["outcome"], string>> = {
    CHECKED: `${from} can be copied${to && ` to ${to}`}`,
    BACKED_UP: `wrote ${to}`,
    COPIED: `the source still serves. Start sidecars on ${to}, then run this command with --finish`,
    FINISHED: `${to} is open`,
    ALREADY_FINISHED: `${from} has been moved to ${to}`,
    ABORTED: `${to} stays closed until it is emptied or receives a new copy`,
    NO_COPY: `there is no unfinished copy from ${from} to ${to}`,
  };
  const fields = "records" in result ? [formatFields(fieldsOf(result))] : [];
  return [`${result.outcome}  ${headlines[result.outcome]}`, ...fields].join("\n");
}

function fieldsOf(result: Extract<CopyResult, Counts>): OutputField[] {
  const fields: OutputField[] = [
    ["records", String(result.records)],
    ["streams", String(result.streams)],
    ["inbox events", String(result.events)],
  ];
  if (result.outcome === "FINISHED" && result.pauseMs !== undefined)
    fields.push(["pause", formatDuration(result.pauseMs)]);
  if (result.outcome !== "CHECKED") return fields;
  const size = `about ${formatBytes(result.bytes)}, or ${formatBytes(result.redisBytes)} in Redis`;
  return [...fields, ["size", size], ["time", `about ${formatDuration(result.durationMs)}`]];
}
