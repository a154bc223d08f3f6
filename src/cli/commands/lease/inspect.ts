import { Command } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { systemClock } from "../../../base/clock.ts";
import { EXIT_CODE } from "../../../base/exit-code.ts";
import { withExitCode } from "../../exit.ts";
import { formatDuration, localTime, printable, relative, timestampToMs } from "../../format.ts";
import {
  type ConnectionOptions,
  type ResourceOptions,
  withConnection,
  withExample,
  withResource,
} from "../../options.ts";
import { failure, headline, success } from "../../outcome-text.ts";
import { formatFields, type OutputField, printAnswer } from "../../output.ts";
import { withClient } from "../../sidecar.ts";

interface InspectOptions extends ConnectionOptions, ResourceOptions {}

export function inspectCommand(): Command {
  const command = withResource(new Command("inspect")).description(
    "Shows who holds the lease on a resource. The holder can change at any time.",
  );
  withConnection(command).addHelpText("after", "\nExit status: 0 if the lease is held, 1 otherwise.");
  return withExample(command, "onceward lease inspect --resource account/17").action(withExitCode(inspect));
}

async function inspect(options: InspectOptions) {
  const { namespace, resource } = options;
  const response = await withClient(options, (call) => call("LeaseService/Inspect", { namespace, resource }));
  const { lease } = response;
  printAnswer(response, options, () => {
    if (lease === undefined) {
      const told = headline("FREE", failure("the lease is not held", "quiet"));
      return `${told}\n${formatFields([...resourceFields(options)])}`;
    }
    return `${headline("HELD", success("the lease is held"))}\n${formatFields(leaseFields(lease, systemClock.now()))}`;
  });
  return response.held ? EXIT_CODE.done : EXIT_CODE.no;
}

export function resourceFields({ namespace, resource }: ResourceOptions): OutputField[] {
  return [
    ["resource", printable(resource)],
    ["namespace", printable(namespace)],
  ];
}

function leaseFields(lease: Messages["Lease"], now: number): OutputField[] {
  const { owner, fencingToken, ttlMs, acquiredAt } = lease;
  const at = acquiredAt === undefined ? undefined : timestampToMs(acquiredAt);
  return [
    ...resourceFields(lease),
    owner === "" ? undefined : ["owner", printable(owner)],
    ["token", fencingToken],
    ["left", formatDuration(Number(ttlMs))],
    at === undefined ? undefined : ["acquired", `${localTime(at)} (${relative(at, now)})`],
  ];
}
