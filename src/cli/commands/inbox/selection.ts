/** The options that select deliveries, and the loop over their queues and pages. */
import { type Command, InvalidArgumentError } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { systemClock } from "../../../base/clock.ts";
import { EXIT_CODE } from "../../../base/exit-code.ts";
import { PAGE_SIZE_MAX } from "../../../base/limits.ts";
import { commandLine } from "../../../base/shell-word.ts";
import { oneOf } from "../../../config/values.ts";
import { CommandFailed, usageError } from "../../exit.ts";
import { printable } from "../../format.ts";
import { otherNamespaces } from "../../next-steps.ts";
import { type ConnectionOptions, parseWith, withConnection, withNamespace } from "../../options.ts";
import type { CallSidecar } from "../../sidecar.ts";
import { parseTime } from "./time.ts";

export interface SelectionOptions extends ConnectionOptions {
  readonly namespace: string;
  readonly target?: string;
  readonly stream?: string;
  readonly key?: string;
  readonly from?: number;
  readonly to?: number;
}

export interface QueueName {
  readonly source: string;
  readonly target: string;
}

const STATES = { waiting: "WAITING", parked: "PARKED", dead: "DEAD" } as const;
export type DeliveryState = (typeof STATES)[keyof typeof STATES];

/** What the user typed for each field of a request. */
export const TYPED: Readonly<Record<string, string>> = {
  topic: "<topic>",
  source: "<source>",
  target: "--target",
  stream: "--stream",
  key: "--key",
  sequence: "--sequence",
  event_id: "--id",
  run: "--run",
};

export const SOURCE_HELP = "webhook path or topic";

export function parseDeliveryState(text: string): DeliveryState {
  return STATES[parseWith(oneOf(["waiting", "parked", "dead"]))(text)];
}

/** An empty filter would select everything, and usually comes from an unset shell variable. */
export function nonEmpty(text: string): string {
  if (text === "") throw new InvalidArgumentError("It must not be empty.");
  return text;
}

export function withSelection(command: Command, targetHelp = "only this target"): Command {
  const time = (text: string) => parseTime(text, systemClock.now());
  command
    .option("--target <name>", targetHelp, nonEmpty)
    .option("-s, --stream <value>", "only this stream, as the sender named it", nonEmpty)
    .option("--key <key>", "only events with this key (the sender's event id)", nonEmpty)
    .option("--from <time>", "only events accepted since: 2026-03-01, 2026-03-01T14:00Z, or 2h for 2 hours ago", time)
    .option("--to <time>", "only events accepted before this time", time);
  return withConnection(withNamespace(command));
}

export function selectionOf({ namespace, stream, key, from, to }: SelectionOptions, { source, target }: QueueName) {
  if (from !== undefined && to !== undefined && from >= to) throw usageError("--from must be earlier than --to");
  return { namespace, source, target, stream, key, fromMs: from, toMs: to, pageSize: PAGE_SIZE_MAX };
}

/** @throws {CommandFailed} if no queue matches, because an empty result would hide a typo. */
export async function findQueues(
  call: CallSidecar,
  source: string | undefined,
  { namespace, target }: SelectionOptions,
): Promise<readonly Messages["InboxQueue"][]> {
  const { queues } = await call("InboxService/ListQueues", { namespace });
  const found = queues.filter(
    (queue) => queue.source === (source ?? queue.source) && queue.target === (target ?? queue.target),
  );
  if (found.length > 0) return found;
  const wanted = [source && `source ${source}`, target && `target ${target}`].filter(Boolean).join(" and ");
  const known = queues.map(nameOf).join(", ");
  const missing = printable(`namespace ${namespace} has no queue with ${wanted}. Its queues are: ${known}`);
  const lines = [queues.length === 0 ? noInbox(namespace) : missing, ...(await otherInboxes(call, namespace))];
  throw new CommandFailed(EXIT_CODE.usage, lines);
}

/** One line for each other namespace with an inbox. The inbox's alerts cannot name it, because its metrics do not. */
export async function otherInboxes(call: CallSidecar, own: string): Promise<string[]> {
  const lines: string[] = [];
  for (const { namespace } of await otherNamespaces(call, own)) {
    const response = await call("InboxService/ListQueues", { namespace }).catch(() => undefined);
    if (!response?.sources.length) continue;
    lines.push(`namespace ${namespace} has an inbox: ${commandLine("inbox", "status", "--namespace", namespace)}`);
  }
  return lines;
}

export function noInbox(namespace: string): string {
  return `namespace ${printable(namespace)} has no inbox: set --namespace, or configure targets on a webhook or topic`;
}

export function nameOf({ source, target }: QueueName): string {
  return `${printable(source)} to ${printable(target)}`;
}

export async function* pagesOf<Page extends { readonly nextPageToken: string }>(
  read: (pageToken: string) => Promise<Page>,
): AsyncGenerator<Page> {
  let pageToken = "";
  do {
    const page = await read(pageToken);
    yield page;
    pageToken = page.nextPageToken;
  } while (pageToken !== "");
}

export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}
