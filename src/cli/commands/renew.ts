import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { LEASE_MS_MAX, LEASE_MS_MIN } from "../../base/limits.ts";
import type { DurationMs } from "../../base/units.ts";
import { duration } from "../../config/values.ts";
import { withExitCode } from "../exit.ts";
import { formatDuration } from "../format.ts";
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

interface RenewOptions extends ConnectionOptions, AddressOptions {
  readonly token: string;
  readonly lease?: DurationMs;
}

const TEXTS = {
  RENEWED: success("the lease was extended"),
  FENCED: failure("you no longer own the attempt: stop the effect if you can, then complete"),
  FINISHED: failure("the attempt has ended", "doubtful"),
  NOT_FOUND: failure("the record no longer exists: stop if you can, otherwise finish and complete"),
} satisfies OutcomeTexts<Messages["RenewResponse"]["outcome"]>;

export function renewCommand(): Command {
  const command = withToken(withAddress(new Command("renew")))
    .description("Extends an attempt's lease. A lapsed lease can be renewed until another attempt takes over.")
    .option(
      "--lease <duration>",
      "lease duration from now (default: same as at begin)",
      parseWith(duration({ min: LEASE_MS_MIN, max: LEASE_MS_MAX })),
    );
  withConnection(command).addHelpText("after", exitHelp(TEXTS));
  return withExample(command, "onceward renew payment-17 -o charge --token 1795356426000000").action(
    withExitCode(renew),
  );
}

async function renew(key: string, options: RenewOptions) {
  const address = addressOf(key, options);
  const request = { address, fencingToken: options.token, leaseMs: options.lease ?? 0 };
  const response = await withClient(options, (call) => call("IdempotencyService/Renew", request));
  const { outcome, leaseMs } = response;
  const text = explainOutcome(TEXTS, outcome);
  printAnswer(response, options, () => {
    const left = leaseMs === "0" ? undefined : (["lease left", formatDuration(Number(leaseMs))] as const);
    return `${headline(outcome, text)}\n${formatFields([left, ...addressFields(address)])}`;
  });
  return text.exit;
}
