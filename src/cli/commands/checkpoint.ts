import { Command, Option } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { LEASE_MS_MAX, LEASE_MS_MIN } from "../../base/limits.ts";
import type { DurationMs } from "../../base/units.ts";
import { duration, integer } from "../../config/values.ts";
import { withExitCode } from "../exit.ts";
import { formatDuration } from "../format.ts";
import { readInput } from "../input.ts";
import {
  type AddressOptions,
  addressOf,
  type ConnectionOptions,
  parseWith,
  withAddress,
  withConnection,
  withExample,
  withToken,
} from "../options.ts";
import { exitHelp, explainOutcome, failure, headline, type OutcomeTexts, success } from "../outcome-text.ts";
import { formatFields, printAnswer } from "../output.ts";
import { addressFields } from "../record.ts";
import { withClient } from "../sidecar.ts";

interface CheckpointOptions extends ConnectionOptions, AddressOptions {
  readonly token: string;
  readonly name: string;
  readonly data?: string;
  readonly dataFile?: string;
  readonly step?: number;
  readonly lease?: DurationMs;
}

const TEXTS = {
  SAVED: success("the next attempt will receive this checkpoint, and the lease is renewed"),
  STALE: failure("a later step is already saved and was kept", "doubtful"),
  FENCED: failure("you no longer own the attempt: stop the effect if you can, then complete"),
  FINISHED: failure("the attempt has ended", "doubtful"),
  NOT_FOUND: failure("the record no longer exists: stop if you can, otherwise finish and complete"),
} satisfies OutcomeTexts<Messages["CheckpointResponse"]["outcome"]>;

export function checkpointCommand(): Command {
  const command = withToken(withAddress(new Command("checkpoint")))
    .description("Saves a named recovery point for the next attempt and renews the lease.")
    .requiredOption("--name <name>", "name of the recovery point")
    .addOption(new Option("--data <text>", "data that the next attempt needs to resume").conflicts("dataFile"))
    .option("--data-file <path>", "read the data from a file, - for stdin")
    .option("--step <n>", "checkpoint number, increasing", parseWith(integer({ min: 0, max: Number.MAX_SAFE_INTEGER })))
    .option(
      "--lease <duration>",
      "lease duration from now (default: same as at begin)",
      parseWith(duration({ min: LEASE_MS_MIN, max: LEASE_MS_MAX })),
    );
  withConnection(command).addHelpText("after", exitHelp(TEXTS));
  return withExample(
    command,
    "onceward checkpoint payment-17 -o charge --token 1795356426000000 --name charged --step 1",
  ).action(withExitCode(checkpoint));
}

async function checkpoint(key: string, options: CheckpointOptions) {
  const address = addressOf(key, options);
  const { token: fencingToken, name, step = 0, lease: leaseMs = 0, dataFile } = options;
  const data = dataFile === undefined ? Buffer.from(options.data ?? "") : await readInput(dataFile);
  const request = { address, fencingToken, name, data, step, leaseMs };
  const response = await withClient(options, (call) => call("IdempotencyService/Checkpoint", request));
  const text = explainOutcome(TEXTS, response.outcome);
  printAnswer(response, options, () => {
    const left =
      response.leaseMs === "0" ? undefined : (["lease left", formatDuration(Number(response.leaseMs))] as const);
    return `${headline(response.outcome, text)}\n${formatFields([left, ...addressFields(address)])}`;
  });
  return text.exit;
}
