import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { eraseAllPages } from "../../reconcile/erase.ts";
import { effectIdOf, fingerprintDeletionOf } from "../effect-row.ts";
import { printError, withExitCode } from "../exit.ts";
import { printable } from "../format.ts";
import { relatedSearch } from "../next-steps.ts";
import {
  type AddressOptions,
  addressOf,
  type ConnectionOptions,
  withAddress,
  withAudit,
  withConnection,
  withExample,
} from "../options.ts";
import { exitHelp, explainOutcome, failure, headline, type OutcomeTexts, success } from "../outcome-text.ts";
import { formatFields, type OutputField, printAnswer } from "../output.ts";
import { openProgressLine } from "../progress.ts";
import { addressFields, recordFields, textField } from "../record.ts";
import { type CallSidecar, withClient } from "../sidecar.ts";

interface EraseOptions extends ConnectionOptions, AddressOptions {
  readonly reason: string;
  readonly actor: string;
}

type Response = Messages["EraseResponse"];

const TEXTS = {
  ERASED: success("the stored data is removed, and a retry is still a duplicate"),
  NOT_FOUND: failure("no record or event has this address: onceward find shows a key's operation and stream"),
  UNFINISHED: failure(
    "this record is unfinished: wait for its attempt or run onceward resolve, then erase again",
    "doubtful",
  ),
  UNDELIVERED: failure(
    "a target has not received this event: wait for it or run onceward inbox discard --key KEY " +
      "--state waiting (or parked, or dead), then erase again",
    "doubtful",
  ),
} satisfies OutcomeTexts<Response["outcome"]>;

export function eraseCommand(): Command {
  const command = withAudit(withAddress(new Command("erase"))).description(
    "Permanently removes the result and errors of a finished record, and keeps the record so that its effect does " +
      "not run again. If --operation is a webhook path or topic, also removes the event's body and headers, and " +
      "erases the records of all its targets.",
  );
  withConnection(command).addHelpText("after", exitHelp(TEXTS));
  return withExample(
    command,
    'onceward erase payment-17 --operation charge --reason "erasure request 4711"',
    'onceward erase evt_1Nv0 --operation /webhooks/stripe --reason "erasure request 4711"',
  ).action(withExitCode(erase));
}

async function erase(key: string, options: EraseOptions) {
  const request = { address: addressOf(key, options), reason: options.reason, actor: options.actor };
  const progress = openProgressLine();
  let pages = 0;
  const run = (call: CallSidecar) =>
    eraseAllPages((pageToken) => {
      pages++;
      progress.show(() => `searching page ${pages} of the stored events`);
      return call("AdminService/Erase", { ...request, pageToken });
    }).finally(progress.clear);
  const response = await withClient(options, async (call) => {
    const erased = await run(call);
    await warnOfInnerCalls(call, erased);
    return erased;
  });
  const text = explainOutcome(TEXTS, response.outcome);
  printAnswer(response, options, () => {
    const { unfinished, records, eventIds } = response;
    const subject = unfinished ? recordFields(unfinished, systemClock.now()) : addressFields(request.address);
    const lines = [headline(response.outcome, text), formatFields([...subject, ...erasedFields(response)])];
    if (records.length === 1 && eventIds.length === 0) lines.push(...records.map(rowHint));
    return lines.join("\n");
  });
  return text.exit;
}

async function warnOfInnerCalls(call: CallSidecar, { records }: Response): Promise<void> {
  const { inner, isIncomplete } = await relatedSearch(call).innerOf(records.map((address) => ({ address })));
  if (inner.length === 0 && !isIncomplete) return;
  printError(
    `warning: unfinished inner calls ${inner.length > 0 ? "still" : "may still"} store this key and their errors. ` +
      "Look them up with onceward find, then resolve and erase each.",
  );
}

function erasedFields({ records, eventIds }: Response): OutputField[] {
  const operations = records.map(({ operation }) => printable(operation) || "(no operation)");
  return [
    textField("erased events", eventIds.join(", ")),
    records.length === 0 ? undefined : ["erased records", operations.join("\n")],
  ];
}

function rowHint(address: Messages["RecordAddress"]): string {
  return (
    "\nIf your database has a row for this effect, keep the row and remove personal data from its result:\n" +
    `SELECT result FROM onceward_effects WHERE id = '${effectIdOf(address)}';\n` +
    "A second row may hold a hash of the request:\n" +
    fingerprintDeletionOf(address)
  );
}
