import { Command, Option } from "commander";
import type { Messages, RpcRequest } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { RETENTION_MS_MAX, RETENTION_MS_MIN, RETRY_AFTER_MS_MAX } from "../../base/limits.ts";
import type { DurationMs } from "../../base/units.ts";
import { duration } from "../../config/values.ts";
import { usageError, withExitCode } from "../exit.ts";
import { formatDuration } from "../format.ts";
import { type ResultOptions, resultOf, withResult } from "../input.ts";
import {
  type AddressOptions,
  addressOf,
  type ConnectionOptions,
  parseWith,
  tombstoneOption,
  withAddress,
  withConnection,
  withExample,
  withOneOf,
  withToken,
} from "../options.ts";
import { explainOutcome, failure, headline, type OutcomeText, type OutcomeTexts, success } from "../outcome-text.ts";
import { formatFields, type OutputField, printAnswer } from "../output.ts";
import { addressFields, recordFields } from "../record.ts";
import { withClient } from "../sidecar.ts";

interface CompleteOptions extends ConnectionOptions, AddressOptions, ResultOptions {
  readonly token: string;
  readonly succeeded?: true;
  readonly failed?: true;
  readonly retryable?: true;
  readonly error?: string;
  readonly retryAfter?: DurationMs;
  readonly retention?: DurationMs;
  readonly tombstoneRetention?: DurationMs;
}

const TEXTS = {
  STORED: success("the attempt's outcome is recorded"),
  ALREADY_STORED: success("the attempt had already ended: nothing was changed"),
  FENCED: failure("another attempt took over, or an operator deleted the record: nothing was written"),
  SUPERSEDED: failure("the result is stored, but the attempt lost its position in the stream", "doubtful"),
  NOT_FOUND: failure(
    "no attempt with this token exists at this address, compare both with begin's: nothing was written",
  ),
} satisfies OutcomeTexts<Messages["CompleteResponse"]["outcome"]>;
/** Nothing is lost, but what later callers see is not what was said here. */
const DIFFERS = failure(
  "the attempt had already ended with a different result: the stored result is unchanged",
  "doubtful",
);

/** What became of a completion, in words. */
export function completionOutcomeText({ outcome, resultDiffers }: Messages["CompleteResponse"]): OutcomeText {
  return resultDiffers ? DIFFERS : explainOutcome(TEXTS, outcome);
}

const EXIT_HELP =
  "\nExit status: 0 for STORED, or ALREADY_STORED with the same result; 1 for any other outcome.\n" +
  "Retry until you get a response: the call is idempotent.";

export function completeCommand(): Command {
  const command = withToken(withAddress(new Command("complete"))).description(
    "Finishes an attempt and stores its result.",
  );
  withOneOf(command, {
    succeeded: "the effect happened: the result is replayed to every later begin",
    failed: "the effect failed permanently: the result is replayed to every later begin",
    retryable: "the effect did not happen, and another attempt may start",
  });
  const retention = parseWith(duration({ min: RETENTION_MS_MIN, max: RETENTION_MS_MAX }));
  const retryAfter = parseWith(duration({ min: 0, max: RETRY_AFTER_MS_MAX }));
  withResult(command, "retryable")
    .addOption(
      new Option("--retention <duration>", "how long the result is kept").argParser(retention).conflicts("retryable"),
    )
    .addOption(tombstoneOption().conflicts("retryable"))
    .addOption(new Option("--error <text>", "error message shown to operators").conflicts("succeeded"))
    .addOption(
      new Option("--retry-after <duration>", "delay before another attempt may start (default: exponential backoff)")
        .argParser(retryAfter)
        .conflicts(["succeeded", "failed"]),
    );
  withConnection(command).addHelpText("after", EXIT_HELP);
  return withExample(
    command,
    "onceward complete payment-17 -o charge --token 1795356426000000 --succeeded --result ok",
  ).action(withExitCode(complete));
}

async function complete(key: string, options: CompleteOptions) {
  const request: RpcRequest<"IdempotencyService/Complete"> = {
    address: addressOf(key, options),
    fencingToken: options.token,
    kind: kindOf(options),
    ...(!options.retryable && { result: await resultOf(options) }),
    error: options.error ?? "",
    retryAfterMs: options.retryAfter ?? 0,
    retentionMs: options.retention ?? 0,
    tombstoneRetentionMs: options.tombstoneRetention ?? 0,
  };
  const response = await withClient(options, (call) => call("IdempotencyService/Complete", request));
  const text = completionOutcomeText(response);
  printAnswer(
    response,
    options,
    () => `${headline(response.outcome, text)}\n${formatFields(fieldsOf(response, addressOf(key, options)))}`,
  );
  return text.exit;
}

function kindOf({
  succeeded,
  failed,
  retryable,
}: CompleteOptions): NonNullable<RpcRequest<"IdempotencyService/Complete">["kind"]> {
  if (succeeded) return "SUCCEEDED";
  if (failed) return "FAILED";
  if (retryable) return "RETRYABLE";
  throw usageError("missing outcome: pass --succeeded, --failed or --retryable");
}

function fieldsOf(response: Messages["CompleteResponse"], address: Messages["RecordAddress"]): OutputField[] {
  const { late, restored, resultOmitted, record, retryAfterMs } = response;
  const notes = [
    late && "completed late: the lease had lapsed, but no other attempt had taken over",
    restored && "the store had lost the record: it was restored without its fingerprint and sequence number",
    resultOmitted && "the body was too large to store; the rest of the result was stored",
  ];
  const told = notes.filter((note) => note !== false);
  return [
    told.length === 0 ? undefined : ["note", told.join("\n")],
    retryAfterMs === "0" ? undefined : ["next attempt", `in ${formatDuration(Number(retryAfterMs))}`],
    ...(record === undefined ? addressFields(address) : recordFields(record, systemClock.now())),
  ];
}
