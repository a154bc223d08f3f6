import { once } from "node:events";
import { createWriteStream, statSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { setTimeout as pause } from "node:timers/promises";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { startSidecar } from "../support/servers.ts";
import { decimals, table, whole } from "../table.ts";

const ROWS = 1_000_000;
const RECORDS = 10_000;
const BATCH = 500;
const LEASE_MS = 100;
/** Makes the command print its peak memory in kB as its last line. */
const PRINT_PEAK = `data:text/javascript,import fs from "node:fs";
process.on("exit", () => console.error(/VmHWM:\\s*(\\d+)/.exec(fs.readFileSync("/proc/self/status", "utf8"))[1]))`;

const keyOf = (row: number) => `order-${row.toString(16).padStart(8, "0")}-4b6f-9c1d-5e7a3f2b8d90`;

/** `onceward reconcile --apply` with a large export, from the command's start to its exit. */
export async function reconcileSuite(options: Options, { workspace, progress }: SuiteDeps): Promise<SuiteResult> {
  const machine = describeMachine(workspace.directory);
  const file = join(workspace.directory, "export.csv");
  progress.show("writing the export");
  buildBundle();
  await pipeline(exportRows(), createWriteStream(file));
  const { address } = await startSidecar(workspace, "sidecar", { store: `embedded:${workspace.directory}/store` });
  await leaveUnknownRecords(address);
  progress.show("reconciling");
  const args = ["reconcile", file, "-o", "charge", "--key-column", "key", "--where", "status=paid", "--json"];
  const apply = ["--result-column", "id", "--apply", "--reason", "benchmark", "--address", address];
  const from = performance.now();
  const command = await workspace.start("reconcile", process.execPath, [
    "--import",
    PRINT_PEAK,
    BUNDLE,
    ...args,
    ...apply,
  ]);
  const closed = once(command.process, "close");
  const output = Buffer.concat((await command.process.stdout?.toArray()) ?? []).toString();
  await closed;
  const seconds = (performance.now() - from) / 1000;
  if (!output.includes(`"resolved":${RECORDS}`)) throw new Error(`not every record was resolved: ${command.stderr()}`);
  const peakMb = Number(command.stderr().trim().split("\n").at(-1)) * 1.024e-3;
  const megabytes = whole(statSync(file).size / 1e6);
  const title = `${whole(ROWS)} rows (${megabytes} MB) against ${whole(RECORDS)} unknown records.`;
  const rows = [
    ["time, including resolving every record, s", decimals(seconds, 1)],
    ["peak memory of the command, MB", whole(peakMb)],
  ];
  const variants = [{ name: "reconcile", seconds, peakMb }];
  return {
    heading: machineLines(machine),
    tables: [`${title}\n\n${table(["", "measured"], rows)}`],
    results: resultsOf({ suite: options.suite, machine, budgets: [], variants, run: { rows: ROWS, records: RECORDS } }),
  };
}

/** Thirty columns, some of them quoted, like the export of a payment provider. */
function* exportRows(): Generator<string> {
  const others = Array.from({ length: 24 }, (_, n) => `column_${n}`).join();
  yield `id,created,description,amount,status,key,${others}\r\n`;
  for (let first = 0; first < ROWS; first += 1000) {
    const rows = Array.from({ length: 1000 }, (_, n) => first + n);
    const start = (row: number) => `ch_3Pq${row}AbCdEfGhIjKl,2026-05-01 12:00:00,"Order ${row}, ""express""",19.99`;
    yield rows.map((row) => `${start(row)},paid,${keyOf(row)},${others}\r\n`).join("");
  }
}

async function leaveUnknownRecords(address: string): Promise<void> {
  const client = openOnceward({ address });
  for (let first = 0; first < RECORDS; first += BATCH) {
    const items = Array.from({ length: BATCH }, (_, n) => ({
      address: { operation: "charge", key: keyOf(((first + n) * ROWS) / RECORDS) },
      leaseMs: LEASE_MS,
    }));
    await client.call("IdempotencyService/BeginBatch", { items });
  }
  client.close();
  await pause(2 * LEASE_MS);
}
