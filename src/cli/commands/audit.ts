import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { EXIT_CODE } from "../../base/exit-code.ts";
import { TOMBSTONE_MS_MAX } from "../../base/limits.ts";
import type { DurationMs } from "../../base/units.ts";
import { duration, oneOf } from "../../config/values.ts";
import { AUDIT_ACTIONS } from "../../domain/operator/audit.ts";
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
  readonly since?: DurationMs;
}

type Entry = Messages["AuditEntry"];

const LAYOUT: Layout<Entry> = {
  table: {
    TIME: ({ at }) => localTime(timestampToMs(at ?? "")),
    ACTION: ({ action }) => printable(action),
    OUTCOME: ({ outcome }) => printable(outcome),
    ACTOR: ({ actor, credential }) => printable(credential === "" ? actor : `${actor} (${credential})`.trimStart()),
    SUBJECT: ({ operation, stream, key, resource }) => printable(pairs({ operation, stream, key, resource })),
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
  },
};

export function auditCommand(): Command {
  const age = parseWith(duration({ min: 1, max: 10 * TOMBSTONE_MS_MAX }));
  const command = withNamespace(new Command("audit"))
    .description("Lists the operator actions of a namespace, the newest first.")
    .option("--action <name>", `only one of ${AUDIT_ACTIONS.join(", ")}`, parseWith(oneOf([...AUDIT_ACTIONS])))
    .option("--actor <name>", "only actions of this actor or credential")
    .option("--subject <name>", "only actions on this key, stream or resource")
    .option("--since <duration>", "only actions that are at most this old", age);
  withConnection(withCsv(withLimit(command, "entries")));
  command.addHelpText("after", "\nWith --json, prints one object per line for each entry.");
  return withExample(
    command,
    "onceward audit --namespace payments --subject order-17",
    "onceward audit --namespace payments --since 30d --csv > audit.csv",
  ).action(withExitCode(audit));
}

async function audit(options: AuditOptions) {
  const { namespace, action, actor, subject, since: newerThanMs } = options;
  const count = await withClient(options, (call) =>
    printPages(options, LAYOUT, async (page) => {
      const response = await call("AdminService/ListAudit", {
        namespace,
        action,
        actor,
        subject,
        newerThanMs,
        ...page,
      });
      return [response.entries, response.nextPageToken];
    }),
  );
  if (count === 0) printError(`no matching audit entries in namespace ${printable(namespace)}`);
  return EXIT_CODE.done;
}

function pairs(values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .flatMap(([name, value]) => (value === "" ? [] : [`${name}=${value}`]))
    .join(" ");
}
