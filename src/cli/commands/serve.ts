import { Command } from "commander";
import { withExample } from "../options.ts";

const HELP = `
Settings come from ONCEWARD_* and the file ONCEWARD_CONFIG: see "onceward config". These set the addresses:
  ONCEWARD_LISTEN       gRPC, for clients and commands (default: 127.0.0.1:7600)
  ONCEWARD_OPS_LISTEN   /livez, /readyz and /metrics (default: 127.0.0.1:7601)
  ONCEWARD_HTTP_LISTEN  the guard and webhooks (default: off)
  ONCEWARD_WEB_LISTEN   the web console and JSON calls (default: off)`;

/** Configured by environment and file only, so that a container and a shell start it in one way. */
export function serveCommand(): Command {
  const command = new Command("serve")
    .description("Runs the sidecar until SIGTERM or SIGINT. The first line on stdout reports that it is ready.")
    .addHelpText("after", HELP);
  return withExample(command, "ONCEWARD_STORE=redis://127.0.0.1:6379 onceward serve").action(async () => {
    const { serve } = await import("../../app/serve.ts");
    // Everything is closed and written: what a library still waits for, such as a dead collector, is let go.
    process.exit(await serve(process.env));
  });
}
