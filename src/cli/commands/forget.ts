import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { onlyIfUnchanged } from "../../reconcile/bulk.ts";
import { actOnMatching, type BulkOptions, withAll } from "../bulk/action.ts";
import { warnIfInbox } from "../bulk/inbox.ts";
import { deletionOf, fingerprintDeletionOf } from "../effect-row.ts";
import { withExitCode } from "../exit.ts";
import { findStep } from "../next-steps.ts";
import {
  type AddressOptions,
  addressOf,
  type ConnectionOptions,
  lookedAtOption,
  withAddress,
  withAudit,
  withConnection,
  withExample,
} from "../options.ts";
import { exitHelp, explainOutcome, failure, headline, type OutcomeTexts, success } from "../outcome-text.ts";
import { formatFields, printAnswer } from "../output.ts";
import { addressFields, recordFields } from "../record.ts";
import { withClient } from "../sidecar.ts";

interface ForgetOptions extends ConnectionOptions, Pick<BulkOptions, "all">, AddressOptions {
  readonly reason: string;
  readonly actor: string;
  readonly token?: string;
}

const TEXTS = {
  FORGOTTEN: success("the next begin starts a new record"),
  FENCED: failure("the record is finished, or changed since list showed it: nothing was deleted", "doubtful"),
  NOT_FOUND: failure("there was no record"),
} satisfies OutcomeTexts<Messages["ForgetResponse"]["outcome"]>;

export function forgetCommand(): Command {
  const command = withAudit(withAddress(new Command("forget"))).description(
    "Removes a record in any state, so its effect may run again. A running attempt is fenced, but not stopped.",
  );
  command.addOption(lookedAtOption("only if the record is unfinished and still has the token that list showed"));
  withAll(withConnection(command)).addHelpText("after", exitHelp(TEXTS));
  const example = 'onceward forget payment-17 --operation charge --token 1795356426000000 --reason "test payment"';
  return withExample(command, example, "onceward forget --all -n staging --older-than 7d --dry-run").action(
    withExitCode(forget),
  );
}

async function forget(key: string, options: ForgetOptions, command: Command) {
  const { reason, actor, token } = options;
  if (options.all) {
    return actOnMatching(command, {
      kind: "FORGET",
      describe: (what) => `forget ${what}`,
      past: "Forgot",
      changeOf: (target) => ({ forget: { ...onlyIfUnchanged(target), onlyUnfinished: true } }),
    });
  }
  const address = addressOf(key, options);
  const request = { address, reason, actor, fencingToken: token ?? "0", onlyUnfinished: token !== undefined };
  const response = await withClient(options, async (call) => {
    const forgot = await call("AdminService/Forget", request);
    if (forgot.outcome === "FORGOTTEN") await warnIfInbox(call, options, "FORGET");
    return forgot;
  });
  const text = explainOutcome(TEXTS, response.outcome);
  if (response.outcome === "FENCED") {
    const fields =
      response.record === undefined ? addressFields(address) : recordFields(response.record, systemClock.now());
    printAnswer(response, options, () => `${headline(response.outcome, text)}\n${formatFields(fields)}`);
    return text.exit;
  }
  // Also where there was no record: the row may have outlived it, and is then all that keeps the effect from running.
  const deleteRow = deletionOf({ ...options, key });
  // A client that writes no hash would leave the old one beside its new row, and its retry would be a mismatch.
  const deleteFingerprintRow = fingerprintDeletionOf({ ...options, key });
  printAnswer({ ...response, deleteRow, deleteFingerprintRow }, options, () => {
    const fields = [...addressFields(address), response.outcome === "NOT_FOUND" ? findStep(key, options) : undefined];
    const forgotten = `${headline(response.outcome, text)}\n${formatFields(fields)}`;
    const advice = "If your database has a row for this effect, delete it too, and the row with its request's hash:";
    return `${forgotten}\n\n${advice}\n${deleteRow}\n${deleteFingerprintRow}`;
  });
  return text.exit;
}
