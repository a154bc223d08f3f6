import { Command, Option } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { STORE_TRAITS } from "../../config/store-setting.ts";
import { confirm } from "../bulk/confirm.ts";
import { usageError, withExitCode } from "../exit.ts";
import { printable, relative, timestampToMs } from "../format.ts";
import { type ConnectionOptions, withConnection, withExample } from "../options.ts";
import { exitHelp, explainOutcome, failure, headline, type OutcomeTexts, success } from "../outcome-text.ts";
import { formatFields, type OutputField, printAnswer } from "../output.ts";
import { withClient } from "../sidecar.ts";
import { whoAmI } from "../whoami.ts";

interface UpgradeOptions extends ConnectionOptions {
  readonly check?: boolean;
  readonly force?: boolean;
  readonly yes?: boolean;
  readonly actor: string;
}

type Response = Messages["UpgradeResponse"];

const TEXTS = {
  UPGRADED: success("the store has the latest format, and older versions can no longer use it"),
  CURRENT: success("the store already has the latest format"),
  READY: success("the store can be upgraded"),
  BLOCKED: failure(
    "older sidecars use the store, so nothing was changed. Update or stop them. One that did not record its " +
      "shutdown counts for 10 minutes after its last write; if you are sure that it is gone, pass --force",
  ),
} satisfies OutcomeTexts<Response["outcome"]>;

const NO_ROLLBACK = "An upgrade cannot be undone: afterwards you cannot roll back to a version without this format.";
const OLD_SIDECARS =
  "An older sidecar that is still connected stops serving. With fail_open, it first runs one effect unguarded, " +
  "even a finished one.";

export function upgradeCommand(): Command {
  const command = new Command("upgrade")
    .description(
      "Raises the store to the latest format, which adds attempt history, compressed results and compact " +
        `tombstones. No record is rewritten and no call fails. ${NO_ROLLBACK}`,
    )
    .addOption(new Option("--check", "only report whether the store can be upgraded").conflicts("yes"))
    .option("--force", "upgrade even if older sidecars wrote in the last 10 minutes")
    .option("-y, --yes", "do not ask for confirmation")
    .option("--actor <name>", "operator name for the audit log", whoAmI());
  withConnection(command).addHelpText("after", exitHelp(TEXTS));
  return withExample(command, "onceward upgrade --check").action(withExitCode(upgrade));
}

async function upgrade(options: UpgradeOptions) {
  const { force = false, actor } = options;
  const send = (check: boolean) => withClient(options, (call) => call("AdminService/Upgrade", { check, force, actor }));
  let response = await send(true);
  if (response.outcome === "READY") {
    const warnings = (await isShared(options)) ? [NO_ROLLBACK, OLD_SIDECARS] : [NO_ROLLBACK];
    process.stderr.write(`${warnings.join("\n")}\n`);
    if (!options.check) {
      if (!options.yes) await askToUpgrade(response);
      response = await send(false);
    }
  }
  const text = explainOutcome(TEXTS, response.outcome);
  printAnswer(response, options, () => `${headline(response.outcome, text)}\n${formatFields(fieldsOf(response))}`);
  return text.exit;
}

async function isShared(options: UpgradeOptions): Promise<boolean> {
  const { storeKind } = await withClient(options, (call) => call("AdminService/GetServerInfo", {}));
  // A newer sidecar may have a kind of store that this version does not know.
  return Object.entries(STORE_TRAITS).find(([kind]) => kind === storeKind)?.[1].isShared ?? true;
}

async function askToUpgrade(found: Response): Promise<void> {
  if (found.oldSidecars.length > 0) process.stderr.write(`${formatFields(oldSidecarFields(found))}\n`);
  const question = `Upgrade the store from format ${found.storeFormat} to ${found.storeFormatMax}?`;
  if (!(await confirm(question))) throw usageError("nothing was changed");
}

function fieldsOf(response: Response): OutputField[] {
  const { storeFormat, storeFormatMax } = response;
  const latest: OutputField = storeFormat < storeFormatMax ? ["latest format", String(storeFormatMax)] : undefined;
  return [["format", String(storeFormat)], latest, ...oldSidecarFields(response)];
}

function oldSidecarFields({ oldSidecars }: Response): OutputField[] {
  return oldSidecars.map(({ shard, lastWriteAt }): OutputField => {
    const when = lastWriteAt === undefined ? "" : ` ${relative(timestampToMs(lastWriteAt), systemClock.now())}`;
    return ["older sidecar", `wrote to shard ${printable(shard)}${when}`];
  });
}
