import { Command, Option } from "commander";
import type { Messages, RpcRequest } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { uniqueId } from "../../base/random.ts";
import { BEGIN_OUTCOME_TEXTS, type BeginOptions, beginRequest, whyStreamWaits, withBegin } from "../begin-options.ts";
import { withExitCode } from "../exit.ts";
import { formatDuration } from "../format.ts";
import { addressOf, type ConnectionOptions, withAddress, withConnection, withExample } from "../options.ts";
import { exitHelp, explainOutcome, headline } from "../outcome-text.ts";
import { formatFields, type OutputField, printAnswer } from "../output.ts";
import { addressFields, checkpointFields, recordFields } from "../record.ts";
import { withClient } from "../sidecar.ts";

interface Options extends ConnectionOptions, BeginOptions {
  readonly attemptId?: string;
  readonly hold?: true;
  readonly takeOver?: true;
}

/** Outcomes that a place in a stream decides. */
const IN_STREAM = { STALE: true, GAP: true, CONFLICT: true };

export function beginCommand(): Command {
  const command = withBegin(withAddress(new Command("begin")))
    .description("Starts an attempt if the effect may run now. You own the attempt until its lease expires.")
    .option("--attempt-id <id>", "attempt id; reuse it to resume the same attempt (default: a new id)")
    .option("--hold", "if the lease lapses, leave it to an operator (the default, unless the namespace has take_over)")
    .addOption(new Option("--take-over", "if the lease lapses, let the next call start again").conflicts("hold"));
  withConnection(command).addHelpText("after", exitHelp(BEGIN_OUTCOME_TEXTS));
  return withExample(
    command,
    "onceward begin payment-17 --operation charge --lease 1m",
    "onceward begin evt_8f --operation ship --stream ship/order-17 --sequence 42",
  ).action(withExitCode(begin));
}

async function begin(key: string, options: Options) {
  const attemptId = options.attemptId ?? uniqueId();
  const request: RpcRequest<"IdempotencyService/Begin"> = {
    ...(await beginRequest(key, options)),
    attemptId,
    ...(options.hold && { lapsePolicy: "HOLD" }),
    ...(options.takeOver && { lapsePolicy: "TAKE_OVER" }),
  };
  const response = await withClient(
    options,
    (call) => call("IdempotencyService/Begin", request),
    // Repeated with another id, a call that did start would only find itself in the way.
    { waitMs: options.wait, repeatWith: options.attemptId === undefined ? `--attempt-id ${attemptId}` : undefined },
  );
  const usual = explainOutcome(BEGIN_OUTCOME_TEXTS, response.outcome);
  const text = { ...usual, meaning: whyStreamWaits(response) ?? usual.meaning };
  printAnswer(
    response,
    options,
    () => `${headline(response.outcome, text)}\n${formatFields(fieldsOf(response, addressOf(key, options)))}`,
  );
  return text.exit;
}

function fieldsOf(response: Messages["BeginResponse"], address: Messages["RecordAddress"]): OutputField[] {
  const { attempt, retryAfterMs, expectedSequence, streamEpoch } = response;
  // The attempt has the same checkpoint: it is shown once.
  const record = response.record && attempt ? { ...response.record, checkpoint: undefined } : response.record;
  const now = systemClock.now();
  return [
    ...attemptFields(response, now),
    retryAfterMs === "0" ? undefined : ["retry", `in ${formatDuration(Number(retryAfterMs))}`],
    response.outcome in IN_STREAM || expectedSequence !== "0"
      ? ["next sequence", `${expectedSequence} of epoch ${streamEpoch}`]
      : undefined,
    ...(record === undefined ? addressFields(address) : recordFields(record, now)),
  ];
}

function attemptFields({ attempt }: Messages["BeginResponse"], now: number): OutputField[] {
  if (attempt === undefined) return [];
  const notes = [
    attempt.resumed && "resumed your earlier attempt; its lease was not extended",
    attempt.takeover && "took over from an attempt whose lease lapsed",
    attempt.maybeExecuted && "an earlier attempt may have run the effect: check the target system first",
    attempt.unguarded &&
      "UNGUARDED: the store did not respond, so this run is not protected and there is nothing to complete",
  ];
  const told = notes.filter((note) => note !== false);
  return [
    ["token", attempt.fencingToken],
    ["attempt", String(attempt.number)],
    ["attempt id", attempt.attemptId],
    ["lease left", formatDuration(Number(attempt.leaseMs))],
    told.length === 0 ? undefined : ["note", told.join("\n")],
    ...checkpointFields(attempt.checkpoint, now),
  ];
}
