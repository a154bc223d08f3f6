import { Command } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { withExitCode } from "../../exit.ts";
import {
  type ConnectionOptions,
  lookedAtOption,
  type ResourceOptions,
  withAudit,
  withConnection,
  withExample,
  withResource,
} from "../../options.ts";
import { exitHelp, explainOutcome, failure, headline, type OutcomeTexts, success } from "../../outcome-text.ts";
import { formatFields, printAnswer } from "../../output.ts";
import { withClient } from "../../sidecar.ts";
import { resourceFields } from "./inspect.ts";

interface ForceReleaseOptions extends ConnectionOptions, ResourceOptions {
  readonly reason: string;
  readonly actor: string;
  readonly token?: string;
}

const TEXTS = {
  RELEASED: success("revoked: the holder finds out at its next renewal, and the next holder gets a higher token"),
  NOT_HELD: failure("the lease was not held", "doubtful"),
  FENCED: failure("the lease has a different holder now and was not revoked: inspect it again", "doubtful"),
} satisfies OutcomeTexts<Messages["ForceReleaseResponse"]["outcome"]>;

export function forceReleaseCommand(): Command {
  const command = withAudit(withResource(new Command("force-release"))).description(
    "Revokes a lease. The holder may keep working until its next renewal; only the fencing token stops its writes.",
  );
  command.addOption(lookedAtOption("only the lease with the token that list showed"));
  withConnection(command).addHelpText("after", exitHelp(TEXTS));
  const example = 'onceward lease force-release --resource account/17 --reason "its host is gone"';
  return withExample(command, example).action(withExitCode(forceRelease));
}

async function forceRelease(options: ForceReleaseOptions) {
  const { namespace, resource, reason, actor, token: fencingToken = "0" } = options;
  const request = { namespace, resource, reason, actor, fencingToken };
  const response = await withClient(options, (call) => call("LeaseService/ForceRelease", request));
  const text = explainOutcome(TEXTS, response.outcome);
  printAnswer(response, options, () => `${headline(response.outcome, text)}\n${formatFields(resourceFields(options))}`);
  return text.exit;
}
