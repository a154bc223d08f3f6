import { once } from "node:events";
import { Command, Option } from "commander";
import { EXIT_CODE, type ExitCode } from "../../base/exit-code.ts";
import { flag, integer, traceUrl } from "../../config/values.ts";
import { CommandFailed, usageError, withExitCode } from "../exit.ts";
import { type ConnectionOptions, parseWith, withConnection, withExample } from "../options.ts";
import { print } from "../output.ts";
import { Interruption } from "../process/signals.ts";
import { withClient } from "../sidecar.ts";
import { whoAmI } from "../whoami.ts";

interface ConsoleOptions extends ConnectionOptions {
  readonly port: number;
  readonly readOnly?: true;
  readonly traceUrl?: string;
}

export function consoleCommand(): Command {
  const command = new Command("console")
    .description(
      "Serves the web console on 127.0.0.1 until you press Ctrl-C, and prints its URL. The console calls the sidecar " +
        "with your credential, so the URL contains a secret.",
    )
    .addOption(
      new Option("--port <number>", "port to listen on")
        .default(0, "a free port")
        .argParser(parseWith(integer({ min: 0, max: 65_535 }))),
    )
    .option("--read-only", "hide actions and reject every write (or ONCEWARD_WEB_READ_ONLY=true)")
    .addOption(
      new Option("--trace-url <template>", "link trace ids to this URL, with {trace_id} replaced")
        .env("ONCEWARD_WEB_TRACE_URL")
        .argParser(parseWith(traceUrl)),
    );
  const examples = ["onceward console", "onceward console --address https://onceward.shop:7600 --read-only"];
  return withExample(withConnection(command), ...examples).action(withExitCode(serveConsole));
}

/** Runs until a signal arrives. */
async function serveConsole(options: ConsoleOptions): Promise<ExitCode> {
  const { startRelay } = await import("../console/relay.ts");
  const readOnly = options.readOnly ?? isReadOnlyByEnvironment();
  return withClient(options, async (call) => {
    await call("AdminService/GetServerInfo", {});
    const settings = { ...options, readOnly, traceUrl: options.traceUrl ?? "", actor: whoAmI() };
    const relay = await startRelay(call, settings).catch((error: Error) => {
      throw new CommandFailed(EXIT_CODE.config, [error.message], error);
    });
    const interruption = new Interruption();
    if (options.json) print(JSON.stringify({ url: relay.url }));
    else
      print(
        `The console for ${options.address} is running. Open this URL, and press Ctrl-C to stop:\n\n  ${relay.url}`,
      );
    await once(interruption.signal, "abort");
    interruption.close();
    await relay.close();
    return EXIT_CODE.done;
  });
}

/** Commander would treat any value of the variable as true, even `false`. */
function isReadOnlyByEnvironment(): boolean {
  const { data, error } = flag.safeParse(process.env.ONCEWARD_WEB_READ_ONLY || "false");
  if (data === undefined) throw usageError(`ONCEWARD_WEB_READ_ONLY ${error?.issues[0]?.message}`);
  return data;
}
