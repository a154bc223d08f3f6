import { Command, Option } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { systemClock } from "../../base/clock.ts";
import { STORE_TRAITS } from "../../config/store-setting.ts";
import { DEFAULT_FORMAT } from "../../domain/store-format.ts";
import { confirm } from "../bulk/confirm.ts";
import { usageError, withExitCode } from "../exit.ts";
import { printable, relative, timestampToMs } from "../format.ts";
import { type ConnectionOptions, withConnection, withExample } from "../options.ts";
import { exitHelp, explainOutcome, failure, headline, type OutcomeTexts, success } from "../outcome-text.ts";
import { formatFields, type OutputField, printAnswer } from "../output.ts";
import { withClient } from "../sidecar.ts";
import { whoAmI } from "../whoami.ts";

interface UpgradeOptions extends ConnectionOptions {
  readonly format?: string;
  readonly check?: boolean;
  readonly force?: boolean;
  readonly yes?: boolean;
  readonly actor: string;
}

type Response = Messages["UpgradeResponse"];

const TEXTS = {
  UPGRADED: success("the store has format 3, and only sidecars with a key file can use it"),
  CURRENT: success("the store already has this format or a higher one"),
  READY: success("the store can be upgraded"),
  BLOCKED: failure(
    "sidecars without a key file use the store, so nothing was changed. Set ONCEWARD_ENCRYPTION_KEYS on them, or " +
      "stop them. One that did not record its shutdown counts for 10 minutes after its last write; if you are sure " +
      "that it is gone, pass --force",
  ),
} satisfies OutcomeTexts<Response["outcome"]>;

const NO_KEY_FILE =
  "Every sidecar without a key file stops serving, including idle ones that this command cannot see, and does not " +
  "start again.";
const NO_ROLLBACK = "An upgrade cannot be undone.";

export function upgradeCommand(): Command {
  const command = new Command("upgrade")
    .description(
      "With --format 3, raises the store to the format that allows encryption. No record is rewritten and no call " +
        `fails. ${NO_ROLLBACK}`,
    )
    .addOption(
      new Option(
        "--format <number>",
        "the format to raise the store to; by default 2, which every served store has",
      ).choices(["2", "3"]),
    )
    .addOption(new Option("--check", "only report whether the store can be upgraded").conflicts("yes"))
    .option("--force", "upgrade even if sidecars that it locks out wrote in the last 10 minutes")
    .option("-y, --yes", "do not ask for confirmation")
    .option("--actor <name>", "operator name for the audit log", whoAmI());
  withConnection(command).addHelpText("after", exitHelp(TEXTS));
  return withExample(command, "onceward upgrade --format 3 --check").action(withExitCode(upgrade));
}

async function upgrade(options: UpgradeOptions) {
  const { force = false, actor } = options;
  const format = Number(options.format ?? DEFAULT_FORMAT);
  const send = (check: boolean) =>
    withClient(options, (call) => call("AdminService/Upgrade", { check, force, actor, format }));
  let response = await send(true);
  if (response.outcome === "READY") {
    const warnings = (await isShared(options)) ? [NO_ROLLBACK, NO_KEY_FILE] : [NO_ROLLBACK];
    process.stderr.write(`${warnings.join("\n")}\n`);
    if (!options.check) {
      if (!options.yes) await askToUpgrade(response, format);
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

async function askToUpgrade(found: Response, to: number): Promise<void> {
  if (found.oldSidecars.length > 0) process.stderr.write(`${formatFields(oldSidecarFields(found))}\n`);
  const question = `Upgrade the store from format ${found.storeFormat} to ${to}?`;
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
    return ["no key file", `a sidecar wrote to shard ${printable(shard)}${when}`];
  });
}
