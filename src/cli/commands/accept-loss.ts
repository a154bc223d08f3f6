import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { EXIT_CODE } from "../../base/exit-code.ts";
import { confirm } from "../bulk/confirm.ts";
import { withExitCode } from "../exit.ts";
import { printable } from "../format.ts";
import { type ConnectionOptions, withConnection, withExample } from "../options.ts";
import { printAnswer } from "../output.ts";
import { withClient } from "../sidecar.ts";
import { whoAmI } from "../whoami.ts";
import { troublesOf } from "./info-check.ts";

interface Options extends ConnectionOptions {
  readonly check?: boolean;
  readonly yes?: boolean;
  readonly actor: string;
}

type Shards = Messages["AcceptLossResponse"]["shards"];

const NONE_WAITING = "No shard or lane is waiting for a confirmation.";

export function acceptLossCommand(): Command {
  const command = new Command("accept-loss")
    .description(
      "Confirms all stores, shards or cluster lanes that are not served because they have lost writes. Effects that " +
        "they had recorded can then run again, so merge a backup first. In strict mode, a new store needs this once.",
    )
    .option("--check", "only list what is waiting")
    .option("--yes", "do not ask for confirmation")
    .option("--actor <name>", "operator name for the audit log", whoAmI());
  return withExample(withConnection(command), "onceward accept-loss --check").action(withExitCode(acceptLoss));
}

async function acceptLoss(options: Options) {
  const waiting = await withClient(options, (call) => call("AdminService/AcceptLoss", { check: true }));
  if (options.check || waiting.shards.length === 0) {
    const troubles = waiting.shards.length === 0 && !options.json ? await otherTroubles(options) : [];
    printAnswer(waiting, options, () => [describe(waiting.shards), ...troubles].join("\n"));
    return EXIT_CODE.done;
  }
  if (!options.yes && !(await confirm(`${describe(waiting.shards)}\nContinue without the missing data?`))) {
    return EXIT_CODE.no;
  }
  const request = { shards: waiting.shards.map(({ name }) => name), actor: options.actor };
  const accepted = await withClient(options, (call) => call("AdminService/AcceptLoss", request));
  printAnswer(accepted, options, () =>
    accepted.shards.length === 0 ? NONE_WAITING : `Confirmed ${namesOf(accepted.shards)}.`,
  );
  return EXIT_CODE.done;
}

/** A store that still checks for a loss has nothing to confirm yet, but it does not serve either. */
async function otherTroubles(options: Options): Promise<string[]> {
  const info = await withClient(options, (call) => call("AdminService/GetServerInfo", {}));
  return troublesOf(info, { withCause: true }).map((trouble) => `However, ${printable(trouble)}`);
}

function describe(shards: Shards): string {
  const byReason = [...Map.groupBy(shards, ({ reason }) => reason)];
  return byReason.map(([reason, alike]) => `${namesOf(alike)}: ${printable(reason)}`).join("\n") || NONE_WAITING;
}

function namesOf(shards: Shards): string {
  const names = shards.map(({ name }) => printable(name));
  return names.length > 8 ? `${names.slice(0, 3).join(", ")} and ${names.length - 3} more` : names.join(", ");
}
