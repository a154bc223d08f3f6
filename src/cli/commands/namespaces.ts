import { Command } from "commander";
import type { Messages } from "../../../clients/typescript/src/index.ts";
import { monotonicMs } from "../../base/clock.ts";
import { EXIT_CODE } from "../../base/exit-code.ts";
import { sleep } from "../../base/wait.ts";
import { withExitCode } from "../exit.ts";
import { formatDuration } from "../format.ts";
import { shortText, when } from "../lists/cells.ts";
import { type ConnectionOptions, withConnection, withExample } from "../options.ts";
import { printAnswer, table } from "../output.ts";
import { openProgressLine } from "../progress.ts";
import { type CallSidecar, withClient } from "../sidecar.ts";

const STATES = ["UNKNOWN", "DEAD_LETTERED", "RETRYABLE", "IN_PROGRESS"] as const;
const HEAD = ["NAMESPACE", ...STATES, "OLDEST", "BLOCKED STREAMS", "COUNTED", "OPERATIONS"];
const POLL_MS = 250;

export function namespacesCommand(): Command {
  const command = withConnection(new Command("namespaces")).description(
    "Lists the namespaces of the store with their unfinished records and blocked streams.",
  );
  command.addHelpText(
    "after",
    "\nA large namespace is counted in the background. COUNTED shows the age of its numbers.\n" +
      "Inbox deliveries are not counted: see onceward inbox status.",
  );
  return withExample(command, "onceward namespaces").action(withExitCode(namespaces));
}

async function namespaces(options: ConnectionOptions) {
  const response = await withClient(options, counted);
  printAnswer(response, options, () => table(HEAD, response.namespaces.map(cellsOf)));
  return EXIT_CODE.done;
}

/** Waits for first counts as long as the timeout allows. */
async function counted(call: CallSidecar, timeoutMs: number): Promise<Messages["ListNamespacesResponse"]> {
  const progress = openProgressLine();
  const deadline = monotonicMs() + timeoutMs;
  try {
    let response = await call("AdminService/ListNamespaces", { recount: true });
    while (response.namespaces.some(({ countedAt }) => countedAt === undefined) && monotonicMs() < deadline) {
      progress.show(() => "counting unfinished records");
      await sleep(POLL_MS);
      response = await call("AdminService/ListNamespaces", {});
    }
    return response;
  } finally {
    progress.clear();
  }
}

function cellsOf({ namespace, unfinished, countedAt, blockedStreams, operations }: Messages["NamespaceSummary"]) {
  const known = (text: string) => (countedAt === undefined ? "?" : text);
  const oldest = Math.max(...unfinished.map(({ oldestAgeMs }) => Number(oldestAgeMs)));
  return [
    namespace,
    ...STATES.map((state) => known(unfinished.find((one) => one.state === state)?.count ?? "0")),
    unfinished.length === 0 ? "" : formatDuration(oldest),
    known(String(blockedStreams)),
    when(countedAt) || "not yet",
    shortText(operations.map((name) => name || "(none)").join(", ")),
  ];
}
