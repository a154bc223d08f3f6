import { Command, InvalidArgumentError, Option } from "commander";
import { NAMESPACE_PATTERN } from "../../base/limits.ts";
import type { DemoOptions } from "../../demo/demo.ts";
import { withExitCode } from "../exit.ts";

const SEED_MAX = 2 ** 32 - 1;
/** Fewest events that meet every kind of fault, and most. */
const EVENTS = { min: 12, max: 1000 } as const;

const ABOUT = [
  "Delivers real GitHub webhooks several times each to multiple client processes, while killing and pausing clients,",
  "dropping responses and changing payloads. Each effect appends a line to a file. The demo counts those lines for",
  "onceward and for three alternatives. A second act delivers the events of an issue and a pull request",
  "out of order and checks the final state of their mirror.",
].join(" ");

const AFTER = `
Exit status:
  0   the files show that, with onceward, every effect ran exactly once, and in order where required
  1   that check failed, or the demo timed out

Example:
  $ onceward demo
  $ onceward demo --console
  $ onceward demo --act order
  $ onceward demo --events 329 --seed 42 --keep`;

/** Only declares: this file is also what each of the demo's many processes loads first. */
export function demoCommand(): Command {
  const command = new Command("demo")
    .description(ABOUT)
    .usage("[options]")
    .helpCommand(false)
    .option("--address <host:port>", "use a running sidecar (by default the demo starts one and kills it halfway)")
    .addOption(
      new Option("-n, --namespace <name>", "namespace of the demo's records").default("demo").argParser(namespace),
    )
    .addOption(
      new Option("--act <name>", "run only one act: faults and duplicates, or ordering").choices(["once", "order"]),
    )
    .addOption(whole("--events <n>", "number of events in the first act", EVENTS.min, EVENTS.max).default(200))
    .addOption(whole("--copies <n>", "how many times each event is sent", 1, 10).default(3))
    .addOption(whole("--clients <n>", "client processes", 3, 32).default(6))
    .addOption(whole("--seed <n>", "random seed for payloads, faults and their order", 0, SEED_MAX).default(7))
    .addOption(
      new Option("--console", "instead, stage a payment incident and serve the web console until Ctrl-C").conflicts([
        "address",
        "namespace",
        "act",
        "events",
        "copies",
        "clients",
        "seed",
        "keep",
      ]),
    )
    .option("--keep", "keep the files with the effects")
    .option("--json", "print only one JSON object, with all numbers")
    .addHelpText("after", AFTER)
    .action(withExitCode(async (options: DemoOptions) => (await import("../demo.ts")).startDemo(options)));
  command.addCommand(workerCommand(), { hidden: true });
  return command;
}

/** A process that handles the demo's webhooks; only the demo starts it. */
function workerCommand(): Command {
  return new Command("worker").argument("<setup>").action(async (setup: string) => {
    const { work } = await import("../../demo/worker.ts");
    await work(JSON.parse(setup));
  });
}

function whole(flags: string, description: string, min: number, max: number): Option {
  return new Option(flags, `${description} (${min} to ${max})`).argParser((text) => {
    const value = Number(text);
    if (/^\d{1,10}$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  });
}

function namespace(text: string): string {
  if (NAMESPACE_PATTERN.test(text)) return text;
  throw new InvalidArgumentError("It must be lower-case letters, digits, dots, dashes or underscores, at most 63.");
}
