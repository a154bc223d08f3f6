import { Command, Option } from "commander";
import { EXIT_CODE } from "../../../base/exit-code.ts";
import { runEvery } from "../../../base/wait.ts";
import { duration, integer, oneOf } from "../../../config/values.ts";
import { BUILT_IN_SCHEMES } from "../../../config/webhook-senders.ts";
import { runDrill } from "../../../drill/drill.ts";
import { type DrillPlan, type DrillResult, HarnessError, isFailure, SCENARIOS } from "../../../drill/plan.ts";
import { CommandFailed, printError } from "../../exit.ts";
import { printable } from "../../format.ts";
import { parseWith, withExample } from "../../options.ts";
import { print, printJson } from "../../output.ts";
import { endAs, Interruption } from "../../process/signals.ts";
import { openProgressLine } from "../../progress.ts";
import { conclude } from "./conclusion.ts";
import { type DrillOptions, readPlan } from "./options.ts";
import { drillReport, skippedScenarios } from "./report.ts";

const HOUR_MS = 3_600_000;
const PROGRESS_EVERY_MS = 100;

const ABOUT = [
  "Tests whether an HTTP endpoint runs its effect exactly once. It repeats requests, kills the service around every",
  "call to its dependencies, and counts the effects. Needs no sidecar. The effects are real: use a test database.",
].join(" ");

const HELP = `
{key} in the URL, a header or a body becomes a new UUID for each case. By default the request is a JSON POST with the
header "Idempotency-Key: {key}", unless another header has {key}. For another format, set Content-Type. With --webhook
stripe, slack or paddle, put {key} in the body's id. Later events get {key}-2 to {key}-4 in the default key header.
In your own headers, {event} becomes the event's number.

If the URL leads to a proxy, start both programs: --start './proxy & ./service'. For an https URL with a private
certificate, set NODE_EXTRA_CA_CERTS. Make --settle longer than the service's locks and leases. Pass no
--success-status that the service also returns for an error or a request in progress.

Scenarios (all but the last need --count):
  retry            sends the request three times
  concurrent       sends 16 copies at the same time
  disconnect       disconnects during the request, then retries
  changed-body     reuses the key with another body
  restart          repeats the request after a restart; needs --start
  crash            kills the service around each step, or without --dependency at ten moments; needs --start
  lost-reply       cuts the connection to a dependency around each step; needs --start and --dependency
  error-reply      responds 429, 503 and 500 to each plain HTTP/1 step; needs --start, --dependency and --only
  bad-signature    sends a wrong signature, no signature and a tampered body; needs --webhook
  stale-signature  sends an event that was signed an hour ago; needs --webhook
  out-of-order     sends the events in every order, with and without duplicates; needs --state and several -d

--json prints passed, summary, skipped, notes and cases, or with status 69, passed and error. Each case has scenario,
key, verdict, step (from 1, or null), effects (the count, or null), action and observed.

Exit status:
  0   no effect was duplicated, lost, wrong or blocked; the last line says what was not tested
  1   an effect was duplicated, lost, wrong or blocked, or with --fail-on-held, a key is still held
  69  no verdict, because the service, a dependency or a command does not work`;

export function drillCommand(): Command {
  const collect = (text: string, before: readonly string[] = []) => [...before, text];
  const time = (flags: string, meaning: string, seconds: number) =>
    new Option(flags, meaning)
      .default(seconds * 1000, `${seconds}s`)
      .argParser(parseWith(duration({ min: 1, max: HOUR_MS })));
  const scenarios = (text: string, before: readonly string[] = []) => [
    ...before,
    ...text.split(",").map(parseWith(oneOf(SCENARIOS))),
  ];
  const statuses = (text: string, before: readonly number[] = []) => [
    ...before,
    ...text.split(",").map(parseWith(integer({ min: 200, max: 599 }))),
  ];
  const command = new Command("drill")
    .description(ABOUT)
    .argument("<url>", "the endpoint to test")
    .option("-X, --request <method>", "HTTP method", "POST")
    .option("-H, --header <header>", "header, as 'Name: value'; repeatable", collect)
    .option("-d, --data <body>", "body, or @file; with --state, repeat it for 2 to 4 events in order", collect)
    .option("--count <command>", "shell command that prints the number of effects for $DRILL_KEY")
    .option("--start <command>", "shell command that runs the service, which the drill kills and restarts")
    .option("--dependency <name=host:port>", "relay this server at 127.0.0.1:$DRILL_PORT_<NAME>; repeatable", collect)
    .option(
      "--webhook <scheme>",
      `sign each request: ${BUILT_IN_SCHEMES.join(", ")}`,
      parseWith(oneOf(BUILT_IN_SCHEMES)),
    )
    .option("--secret-file <path>", "file with the webhook's signing secret")
    .option("--state <command>", "shell command that prints the state for $DRILL_KEY")
    .addOption(time("--settle <duration>", "how long to retry unacknowledged requests and wait for late effects", 45))
    .addOption(time("--timeout <duration>", "timeout of a request, and of the count and state commands", 10))
    .addOption(time("--start-timeout <duration>", "how long the service may take to start", 30))
    .option("--success-status <statuses>", "statuses besides 2xx that mean success, separated by commas", statuses)
    .option("--fail-on-held", "fail if a key is still held after --settle")
    .option("--only <scenarios>", "run only these scenarios, separated by commas", scenarios)
    .option("--allow-remote", "allow a URL or dependency that is not on loopback")
    .option("--json", "print one JSON object")
    .addHelpText("after", HELP);
  const example = [
    `onceward drill http://127.0.0.1:3000/pay -d '{"order":"{key}","cents":100}' --count ./count-payments.sh \\`,
    "      --start 'PGPORT=$DRILL_PORT_DB node server.js' --dependency db=127.0.0.1:5432",
  ];
  return withExample(command, example.join("\n")).action(async (url: string, options: DrillOptions) => {
    process.exitCode = await drill(await readPlan(url, options), options);
  });
}

async function drill(plan: DrillPlan, { json }: DrillOptions): Promise<number> {
  const interruption = new Interruption();
  try {
    const result = await runWithProgress(plan, interruption.signal);
    const { cases, notes } = result;
    const passed = !cases.some(({ verdict }) => isFailure(verdict, plan));
    if (json)
      printJson({ cases, passed, skipped: skippedScenarios(plan), notes, summary: conclude(plan, result).text });
    else print(drillReport(plan, result));
    return passed ? EXIT_CODE.done : EXIT_CODE.no;
  } catch (error) {
    if (interruption.by !== undefined) {
      printError(`interrupted by ${interruption.by}: there is no verdict`);
      return endAs(interruption.by);
    }
    if (!(error instanceof HarnessError)) throw error;
    if (json) printJson({ passed: false, error: error.message });
    throw new CommandFailed(EXIT_CODE.unavailable, error.lines.map(printable));
  } finally {
    interruption.close();
  }
}

async function runWithProgress(plan: DrillPlan, signal: AbortSignal): Promise<DrillResult> {
  const line = openProgressLine();
  let activity = "";
  const stop = runEvery(PROGRESS_EVERY_MS, () => line.show(() => activity));
  try {
    return await runDrill(plan, signal, (text) => {
      activity = text;
    });
  } finally {
    stop();
    line.clear();
  }
}
