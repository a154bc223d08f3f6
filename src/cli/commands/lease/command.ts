import { Command } from "commander";
import { withExample } from "../../options.ts";
import { forceReleaseCommand } from "./force-release.ts";
import { inspectCommand } from "./inspect.ts";
import { leaseListCommand } from "./list.ts";
import { leaseRunCommand } from "./run.ts";

export function leaseCommand(): Command {
  const command = new Command("lease")
    .description("Manages exclusive leases on resources: run a command under a lease, list holders or revoke a lease.")
    // What stands behind `run` belongs to it, and what stands behind `--` to the command that it runs.
    .enablePositionalOptions()
    .addCommand(leaseRunCommand().summary("run a command while holding a lease"))
    .addCommand(leaseListCommand().summary("list the leases that are held in a namespace"))
    .addCommand(inspectCommand().summary("show who holds a lease"))
    .addCommand(forceReleaseCommand().summary("revoke a lease"));
  return withExample(
    command,
    "onceward lease run --resource account/17 --ttl 30s -- ./rebalance.sh 17",
    "onceward lease list --namespace payments",
  );
}
