import { Command } from "commander";
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { systemClock } from "../../../base/clock.ts";
import { EXIT_CODE } from "../../../base/exit-code.ts";
import { withExitCode } from "../../exit.ts";
import { formatDuration, printable, relative, timestampToMs } from "../../format.ts";
import { type ConnectionOptions, withConnection, withExample } from "../../options.ts";
import { formatFields, printAnswer, table } from "../../output.ts";
import { withClient } from "../../sidecar.ts";
import { describeRetries } from "./retries.ts";

const HELP = `
--retries compares callers in windows of five minutes, and lists a finding for 24 hours. A caller is an HTTP scope, or
else a Begin's owner, or else a credential. Set the owner to the customer or tenant to get findings for each.

Findings and their typical causes:
  many keys for one request  a new key for each retry, or a replayed request
  changed payloads           a timestamp in the fingerprint, or tampering
  attempts fail              card testing
  retries too soon           a retry loop without backoff
  many duplicates            a client that never stops retrying

Many callers with the same finding usually mean an outage. An operation is marked if a duplicate arrived after 80% of
its result's or tombstone's retention.`;

export function statsCommand(): Command {
  const command = new Command("stats").description(
    "Shows one sidecar's call outcomes since it started, and the number of unfinished records.",
  );
  command.option("--retries", "show retry analytics instead: hit rate, delays of duplicates and abnormal callers");
  withConnection(command).addHelpText("after", HELP);
  return withExample(command, "onceward stats", "onceward stats --retries").action(withExitCode(stats));
}

async function stats(options: ConnectionOptions & { readonly retries?: true }) {
  if (options.retries) {
    const retries = await withClient(options, (call) => call("AdminService/GetRetryStats", {}));
    printAnswer(retries, options, () => describeRetries(retries, systemClock.now()));
    return EXIT_CODE.done;
  }
  const response = await withClient(options, (call) => call("AdminService/GetStats", {}));
  printAnswer(response, options, () => describe(response));
  return EXIT_CODE.done;
}

function describe({ namespaces, uptimeMs, inFlight, waiters, ...retried }: Messages["GetStatsResponse"]): string {
  const now = systemClock.now();
  const rows = namespaces.flatMap(({ namespace, outcomes, unfinished, censusAt }) => {
    const counted = censusAt === undefined ? "" : relative(timestampToMs(censusAt), now);
    return [
      ...outcomes.map(({ rpc, outcome, count }) => [printable(namespace), rpc, outcome, count, "since the start"]),
      ...unfinished.map(({ state, count }) => [printable(namespace), "(unfinished)", state, count, counted]),
    ];
  });
  const process = formatFields([
    ["uptime", formatDuration(Number(uptimeMs))],
    ["in flight", String(inFlight)],
    ["waiting", String(waiters)],
  ]);
  const tables = [
    ...(rows.length === 0 ? [] : [table(["NAMESPACE", "CALL", "OUTCOME", "COUNT", "AS OF"], rows)]),
    ...retriedTables(retried),
  ];
  return [process, ...tables].join("\n\n");
}

type Retried = Pick<Messages["GetStatsResponse"], "retriedOperations" | "retriedRecords">;

/** What was asked for again and again of late; nothing where nothing was. */
function retriedTables({ retriedOperations, retriedRecords }: Retried): string[] {
  const operations = retriedOperations.map(({ namespace, operation, duplicatesAtLeast }) => [
    printable(namespace),
    printable(operation),
    duplicatesAtLeast,
  ]);
  const records = retriedRecords.map(({ address, duplicatesAtLeast }) => [
    printable(address?.namespace ?? ""),
    printable(address?.operation ?? ""),
    printable(address?.stream ?? ""),
    printable(address?.key ?? ""),
    duplicatesAtLeast,
  ]);
  return [
    ...(operations.length === 0 ? [] : [table(["NAMESPACE", "OPERATION", "RECENT DUPLICATES"], operations)]),
    ...(records.length === 0 ? [] : [table(["NAMESPACE", "OPERATION", "STREAM", "KEY", "RECENT DUPLICATES"], records)]),
  ];
}
