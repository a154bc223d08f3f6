import { Command } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { systemClock } from "../../../base/clock.ts";
import { EXIT_CODE } from "../../../base/exit-code.ts";
import { PAGE_SIZE_MAX } from "../../../base/limits.ts";
import { printError, withExitCode } from "../../exit.ts";
import { formatDuration, printable, relative, timestampToMs } from "../../format.ts";
import { type ConnectionOptions, withConnection, withExample, withNamespace } from "../../options.ts";
import { print, printJsonLines, table } from "../../output.ts";
import { withClient } from "../../sidecar.ts";

interface ListOptions extends ConnectionOptions {
  readonly namespace: string;
}

const HEAD = ["RESOURCE", "OWNER", "TOKEN", "LEFT", "ACQUIRED"];

export function leaseListCommand(): Command {
  const command = withNamespace(new Command("list")).description("Lists all leases that are held in a namespace.");
  withConnection(command).addHelpText("after", "\nWith --json, prints one object per line for each lease.");
  return withExample(command, "onceward lease list --namespace payments").action(withExitCode(list));
}

async function list(options: ListOptions) {
  const { namespace, json } = options;
  let count = 0;
  await withClient(options, async (call) => {
    let pageToken = "";
    do {
      const request = { namespace, pageSize: PAGE_SIZE_MAX, pageToken };
      const { leases, nextPageToken } = await call("LeaseService/List", request);
      if (json) printJsonLines(leases);
      else if (leases.length > 0) print(table(HEAD, leases.map(cellsOf(systemClock.now()))));
      count += leases.length;
      pageToken = nextPageToken;
    } while (pageToken !== "");
  });
  if (count === 0) printError(`no leases are held in namespace ${printable(namespace)}`);
  return EXIT_CODE.done;
}

function cellsOf(now: number) {
  return ({ resource, owner, fencingToken, ttlMs, acquiredAt }: Messages["Lease"]): string[] => {
    const acquired = acquiredAt === undefined ? "" : relative(timestampToMs(acquiredAt), now);
    return [printable(resource), printable(owner), fencingToken, formatDuration(Number(ttlMs)), acquired];
  };
}
