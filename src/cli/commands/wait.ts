import { Command, Option } from "commander";
import { monotonicMs } from "../../base/clock.ts";
import { EXIT_CODE, type ExitCode } from "../../base/exit-code.ts";
import { type DurationMs, durationMs } from "../../base/units.ts";
import { sleep } from "../../base/wait.ts";
import { duration } from "../../config/values.ts";
import { printError, withExitCode } from "../exit.ts";
import { formatDuration, printable } from "../format.ts";
import { checkHealth, type SidecarHealth } from "../health.ts";
import { type ConnectionOptions, parseWith, withConnection, withExample } from "../options.ts";
import { printJson } from "../output.ts";

interface WaitOptions extends ConnectionOptions {
  readonly for: DurationMs;
  readonly live?: true;
}

const FOR_DEFAULT = durationMs(60_000);
const FOR_MS_MAX = 3_600_000;
/** Between two questions, ms: what an app's start is delayed by at most. */
const AGAIN_MS = 100;

export function waitCommand(): Command {
  const command = new Command("wait")
    .description("Waits until a sidecar is ready. Exit status: 0 if ready, 69 on timeout.")
    .addOption(
      new Option("--for <duration>", "maximum total wait")
        .default(FOR_DEFAULT, "60s")
        .argParser(parseWith(duration({ min: 1, max: FOR_MS_MAX }))),
    )
    .option("--live", "succeed as soon as the sidecar responds, even if its store is unavailable");
  return withExample(withConnection(command), "onceward wait --for 30s && ./my-service").action(withExitCode(wait));
}

async function wait({ address, timeout, for: longest, live, json }: WaitOptions): Promise<ExitCode> {
  const end = monotonicMs() + longest;
  const left = () => Math.ceil(end - monotonicMs());
  let last: SidecarHealth;
  do {
    last = await checkHealth({ address, service: "", timeoutMs: Math.max(1, Math.min(timeout, left())) });
    if (isEnough(last, live === true)) {
      if (json) printJson({ address, condition: last.kind });
      return EXIT_CODE.done;
    }
    await sleep(Math.max(0, Math.min(AGAIN_MS, left())));
    // What is left has to be enough for an answer: a question cut short would hide what the one before it found.
  } while (left() >= AGAIN_MS);
  if (json) printJson({ address, condition: last.kind });
  const why = last.kind === "unreachable" ? printable(last.why) : "it reports not ready, and onceward info says why";
  printError(`the sidecar at ${address} was not ready within ${formatDuration(longest)}: ${why}`);
  return EXIT_CODE.unavailable;
}

function isEnough({ kind }: SidecarHealth, live: boolean): boolean {
  return kind === "serving" || (live && kind !== "unreachable");
}
