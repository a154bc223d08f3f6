import { Command } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { EXIT_CODE } from "../../../base/exit-code.ts";
import { shellWord } from "../../../base/shell-word.ts";
import { mayBeTruncated, outboxGapAdvice } from "../../../domain/inbox/advice.ts";
import { printError, withExitCode } from "../../exit.ts";
import { printable } from "../../format.ts";
import { withExample } from "../../options.ts";
import { formatFields, print, printJson } from "../../output.ts";
import { openProgressLine } from "../../progress.ts";
import { type CallSidecar, withClient } from "../../sidecar.ts";
import {
  counted,
  findQueues,
  nameOf,
  nonEmpty,
  pagesOf,
  type QueueName,
  type SelectionOptions,
  SOURCE_HELP,
  selectionOf,
  TYPED,
  withSelection,
} from "./selection.ts";

type Gap = Messages["StreamGap"];

/** Ranges or dead letters that are shown per stream. `--json` prints all. */
const SHOWN_MAX = 20;

export function gapsCommand(): Command {
  const command = new Command("gaps")
    .description("Shows the missing events and dead letters that block streams with order: next, and how to continue.")
    .argument("[source]", `${SOURCE_HELP} (default: all)`, nonEmpty);
  withSelection(command).addHelpText("after", "\nWith --json, prints one object per line for each stream.");
  return withExample(command, "onceward inbox gaps orders").action(withExitCode(gaps));
}

async function gaps(source: string | undefined, options: SelectionOptions, command: Command) {
  const address = command.getOptionValueSource("address") === "cli" ? ["--address", options.address] : [];
  const common = ["--namespace", options.namespace, ...address];
  const progress = openProgressLine();
  let count = 0;
  const onPage = () => progress.show(() => `found ${counted(count, "blocked stream")} so far`);
  const read = async (call: CallSidecar) => {
    const queues = await findQueues(call, source, options);
    const { sources } = await call("InboxService/ListQueues", { namespace: options.namespace });
    for (const queue of queues) {
      const table = sources.find((one) => one.source === queue.source)?.outbox?.table;
      for await (const gap of gapsOf(call, selectionOf(options, queue), onPage)) {
        progress.clear();
        const words = unblockingWords(queue, gap);
        const fix = words && commandLine([...words, ...common]);
        if (options.json) printJson({ source: queue.source, target: queue.target, ...gap, command: fix });
        else print(`${count > 0 ? "\n" : ""}${describe(queue, gap, fix, table)}`);
        count++;
      }
    }
  };
  await withClient(options, read, { typed: TYPED }).finally(() => progress.clear());
  if (count === 0) printError(`no blocked streams in namespace ${printable(options.namespace)}`);
  return EXIT_CODE.done;
}

/** Joins the parts of a stream that spans several pages. */
async function* gapsOf(call: CallSidecar, selection: object, onPage: () => void): AsyncGenerator<Gap> {
  let held: Gap | undefined;
  for await (const page of pagesOf((pageToken) => call("InboxService/ListGaps", { ...selection, pageToken }))) {
    for (const gap of page.gaps) {
      if (held?.recordStream === gap.recordStream) {
        held = { ...held, missing: held.missing.concat(gap.missing), dead: held.dead.concat(gap.dead) };
        continue;
      }
      if (held !== undefined) yield held;
      held = gap;
    }
    onPage();
  }
  if (held !== undefined) yield held;
}

/** Undefined if the stream's next event is still being delivered: skipping to a later gap would drop that event. */
function unblockingWords({ source, target }: QueueName, gap: Gap): string[] | undefined {
  const next = String(BigInt(gap.last ?? 0) + 1n);
  if (gap.dead[0] === next) {
    if (mayBeTruncated(gap.stream)) return undefined;
    return ["inbox", "redrive", source, "--target", target, "--stream", gap.stream, "--reason", "fixed"];
  }
  const [first] = gap.missing;
  if (first?.from !== next) return undefined;
  const { recordStream, last } = gap;
  const move = last === undefined ? ["reset", recordStream] : ["skip", recordStream, "--expected-last", last];
  return ["sequence", ...move, "--to", first.to, "--reason", "will not arrive"];
}

function commandLine(words: readonly string[]): string | undefined {
  const quoted = words.map(shellWord);
  return quoted.includes(undefined) ? undefined : `onceward ${quoted.join(" ")}`;
}

function describe(
  queue: QueueName,
  { stream, last, missing, dead }: Gap,
  fix: string | undefined,
  table?: string,
): string {
  const ranges = missing.map(({ from, to }) => (from === to ? from : `${from}-${to}`));
  return formatFields([
    ["stream", printable(stream)],
    ["queue", nameOf(queue)],
    ["last", last ?? "none"],
    ranges.length === 0 ? undefined : ["missing", shorten(ranges)],
    dead.length === 0 ? undefined : ["dead", shorten(dead)],
    table === undefined || ranges.length === 0 ? undefined : ["first", outboxGapAdvice(printable(table))],
    fix === undefined ? undefined : ["to continue", fix],
  ]);
}

function shorten(items: readonly string[]): string {
  const more = items.length > SHOWN_MAX ? ` and ${items.length - SHOWN_MAX} more` : "";
  return items.slice(0, SHOWN_MAX).join(", ") + more;
}
