import { EXIT_CODE, type ExitCode } from "../base/exit-code.ts";
import { durationMs } from "../base/units.ts";
import { listenAddress } from "../config/values.ts";
import { type DemoOptions, runDemo } from "../demo/demo.ts";
import { loadPayloads } from "../demo/webhooks.ts";
import { usageError } from "./exit.ts";
import { withClient } from "./sidecar.ts";

/** How long a sidecar that is named may take to answer, ms. */
const ANSWER_MS_MAX = 8000;

/** Runs the demo. Before it starts anything it checks that all it needs is there. */
export async function startDemo(options: DemoOptions): Promise<ExitCode> {
  if (options.console) return (await import("./console/demo.ts")).runConsoleDemo(options.json);
  try {
    loadPayloads();
  } catch (cause) {
    throw usageError("the demo's payloads are not in the image: run it from the package", cause);
  }
  if (options.address === undefined) return (await runDemo(options)) ? EXIT_CODE.done : EXIT_CODE.no;
  const { data: address, error } = listenAddress.safeParse(options.address);
  if (address === undefined) throw usageError(`--address ${error?.issues.map(({ message }) => message).join("; ")}`);
  const connection = { address, timeout: durationMs(ANSWER_MS_MAX) };
  await withClient(connection, (call) => call("AdminService/GetServerInfo", {}));
  return (await runDemo({ ...options, address })) ? EXIT_CODE.done : EXIT_CODE.no;
}
