import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { withExitCode } from "../exit.ts";
import {
  type AddressOptions,
  addressOf,
  type ConnectionOptions,
  withAddress,
  withConnection,
  withExample,
  withToken,
} from "../options.ts";
import { exitHelp, explainOutcome, failure, headline, type OutcomeTexts, success } from "../outcome-text.ts";
import { formatFields, printAnswer } from "../output.ts";
import { addressFields } from "../record.ts";
import { withClient } from "../sidecar.ts";

interface ReleaseOptions extends ConnectionOptions, AddressOptions {
  readonly token: string;
}

const TEXTS = {
  RELEASED: success("the next begin starts immediately"),
  FENCED: failure("you no longer own the attempt: nothing to release"),
  FINISHED: failure("the attempt had already ended: nothing to release", "doubtful"),
  NOT_FOUND: failure("the record no longer exists: nothing to release"),
} satisfies OutcomeTexts<Messages["ReleaseResponse"]["outcome"]>;

export function releaseCommand(): Command {
  const command = withToken(withAddress(new Command("release"))).description(
    "Releases an attempt whose effect did not run. The attempt is not counted, and the next can start immediately.",
  );
  withConnection(command).addHelpText("after", exitHelp(TEXTS));
  return withExample(command, "onceward release payment-17 -o charge --token 1795356426000000").action(
    withExitCode(release),
  );
}

async function release(key: string, options: ReleaseOptions) {
  const address = addressOf(key, options);
  const request = { address, fencingToken: options.token };
  const response = await withClient(options, (call) => call("IdempotencyService/Release", request));
  const text = explainOutcome(TEXTS, response.outcome);
  printAnswer(response, options, () => `${headline(response.outcome, text)}\n${formatFields(addressFields(address))}`);
  return text.exit;
}
