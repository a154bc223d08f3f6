import { Command, InvalidArgumentError } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { EXIT_CODE } from "../../base/exit-code.ts";
import { TOMBSTONE_MS_MAX } from "../../base/limits.ts";
import type { DurationMs } from "../../base/units.ts";
import { duration, oneOf } from "../../config/values.ts";
import { AUDIT_ACTIONS, RUN_ID } from "../../domain/operator/audit.ts";
import { printError, withExitCode } from "../exit.ts";
import { localTime, printable, timestampToMs } from "../format.ts";
import { shortText } from "../lists/cells.ts";
import { type Layout, printPages, type RowOptions, withCsv, withLimit } from "../lists/rows.ts";
import { type ConnectionOptions, parseWith, withConnection, withExample, withNamespace } from "../options.ts";
import { withClient } from "../sidecar.ts";

interface AuditOptions extends ConnectionOptions, RowOptions {
  readonly namespace: string;
  readonly action?: string;
  readonly actor?: string;
  readonly subject?: string;
  readonly run?: string;
  readonly since?: DurationMs;
}

type Entry = Messages["AuditEntry"];

const LAYOUT: Layout<Entry> = {
  table: {
    TIME: ({ at }) => localTime(timestampToMs(at ?? "")),
    ACTION: ({ action }) => printable(action),
    OUTCOME: ({ outcome }) => printable(outcome),
    ACTOR: ({ actor, credential }) => printable(credential === "" ? actor : `${actor} (${credential})`.trimStart()),
    SUBJECT: ({ operation, stream, key, resource, runId }) =>
      printable(pairs({ operation, stream, key, resource, run: runId })),
    DETAILS: ({ details }) => printable(pairs(details)),
    REASON: ({ reason }) => shortText(reason),
  },
  csv: {
    at: ({ at }) => at ?? "",
    namespace: ({ namespace }) => namespace,
    action: ({ action }) => action,
    outcome: ({ outcome }) => outcome,
    actor: ({ actor }) => actor,
    credential: ({ credential }) => credential,
    operation: ({ operation }) => operation,
    stream: ({ stream }) => stream,
    key: ({ key }) => key,
    resource: ({ resource }) => resource,
    details: ({ details }) => pairs(details),
    reason: ({ reason }) => reason,
    run_id: ({ runId }) => runId,
  },
};

export function auditCommand(): Command {
  const age = parseWith(duration({ min: 1, max: 10 * TOMBSTONE_MS_MAX }));
  const command = withNamespace(new Command("audit"))
    .description("Lists the operator actions of a namespace, the newest first.")
    .option("--action <name>", `only one of ${AUDIT_ACTIONS.join(", ")}`, parseWith(oneOf([...AUDIT_ACTIONS])))
    .option("--actor <name>", "only actions of this actor or credential")
    .option("--subject <name>", "only actions on this key, stream or resource")
    .option("--run <id>", "only this run and the records that it changed", parseRunId)
    .option("--since <duration>", "only actions that are at most this old", age);
  withConnection(withCsv(withLimit(command, "entries")));
  command.addHelpText(
    "after",
    "\nA bulk action or reconciliation is one entry with the action run. Its records are listed too with --run,\n" +
      "--subject, --action, --json or --csv. With --json, prints one object per line for each entry.",
  );
  return withExample(
    command,
    "onceward audit --namespace payments --subject payment-17",
    "onceward audit --namespace payments --since 30d --csv > audit.csv",
  ).action(withExitCode(audit));
}

async function audit(options: AuditOptions) {
  const { namespace, action, actor, subject, run: runId, since: newerThanMs } = options;
  const isExpanded = action === undefined ? subject || runId || options.json || options.csv : action !== "run";
  const runs = isExpanded ? "EXPANDED" : "COLLAPSED";
  const count = await withClient(options, (call) =>
    printPages(options, LAYOUT, async (page) => {
      const response = await call("AdminService/ListAudit", {
        namespace,
        action,
        actor,
        subject,
        newerThanMs,
        runId,
        runs,
        ...page,
      });
      return [response.entries, response.nextPageToken];
    }),
  );
  if (count === 0) printError(`no matching audit entries in namespace ${printable(namespace)}`);
  return EXIT_CODE.done;
}

function parseRunId(text: string): string {
  if (RUN_ID.test(text)) return text;
  throw new InvalidArgumentError("It must be the 32 digits that onceward audit shows after run=.");
}

function pairs(values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .flatMap(([name, value]) => (value === "" ? [] : [`${name}=${value}`]))
    .join(" ");
}
