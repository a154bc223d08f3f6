import { once } from "node:events";
import { createWriteStream, statSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { setTimeout as pause } from "node:timers/promises";
import type { Browser } from "playwright-core";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { launchChromium } from "../../test/console/lab.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import { spread } from "../statistics.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { startSidecar } from "../support/servers.ts";
import { decimals, table, whole } from "../table.ts";

const ROWS = 1_000_000;
const RECORDS = 10_000;
const BATCH = 500;
const ROUNDS = 5;
const LEASE_MS = 100;
/** Makes the command print its peak memory in kB as its last line. */
const PRINT_PEAK = `data:text/javascript,import fs from "node:fs";
process.on("exit", () => console.error(/VmHWM:\\s*(\\d+)/.exec(fs.readFileSync("/proc/self/status", "utf8"))[1]))`;

const keyOf = (row: number) => `order-${row.toString(16).padStart(8, "0")}-4b6f-9c1d-5e7a3f2b8d90`;

/** `onceward reconcile --apply` with a large export, and beside the console with a small one. */
export async function reconcileSuite(options: Options, { workspace, progress }: SuiteDeps): Promise<SuiteResult> {
  const machine = describeMachine(workspace.directory);
  const file = join(workspace.directory, "export.csv");
  progress.show("writing the export");
  buildBundle();
  await pipeline(exportRows(ROWS), createWriteStream(file));
  const [store, env] = [`embedded:${workspace.directory}/store`, { ONCEWARD_WEB_LISTEN: "127.0.0.1:0" }];
  const { address, web } = await startSidecar(workspace, "sidecar", { store, program: BUNDLE, flags: [], env });
  await leaveUnknownRecords(address, "charge");
  progress.show("reconciling");
  const { seconds, peakMb } = await byCommand(workspace, { address, file, operation: "charge" });
  const small = join(workspace.directory, "small.csv");
  await pipeline(exportRows(RECORDS), createWriteStream(small));
  await using browser = await launchChromium();
  const rounds: { command: number; whole: number; run: number }[] = [];
  while (rounds.length < ROUNDS) {
    progress.show(`the command and the console, round ${rounds.length + 1} of ${ROUNDS}`);
    const [first, second] = [`command-${rounds.length}`, `console-${rounds.length}`];
    await leaveUnknownRecords(address, first);
    const command = (await byCommand(workspace, { address, file: small, operation: first })).seconds;
    await leaveUnknownRecords(address, second);
    rounds.push({ command, ...(await byConsole(browser, { address: `${web}`, file: small, operation: second })) });
  }
  const median = (of: (round: (typeof rounds)[number]) => number) => spread(rounds.map(of)).median;
  const megabytes = whole(statSync(file).size / 1e6);
  const title = `${whole(ROWS)} rows (${megabytes} MB) against ${whole(RECORDS)} unknown records.`;
  const rows = [
    ["time, including resolving every record, s", decimals(seconds, 1)],
    ["peak memory of the command, MB", whole(peakMb)],
    [
      `with only ${whole(RECORDS)} rows: the command, median of ${ROUNDS}, s`,
      decimals(
        median((one) => one.command),
        1,
      ),
    ],
    [
      "the console, from dropping the file to the outcome, s",
      decimals(
        median((one) => one.whole),
        1,
      ),
    ],
    [
      "the console, from the confirmation to the outcome, s",
      decimals(
        median((one) => one.run),
        1,
      ),
    ],
  ];
  const variants = [{ name: "reconcile", seconds, peakMb, rounds }];
  return {
    heading: machineLines(machine),
    tables: [`${title}\n\n${table(["", "measured"], rows)}`],
    results: resultsOf({ suite: options.suite, machine, budgets: [], variants, run: { rows: ROWS, records: RECORDS } }),
  };
}

interface Job {
  readonly address: string;
  readonly file: string;
  readonly operation: string;
}

/** From the command's start to its exit. */
async function byCommand(workspace: SuiteDeps["workspace"], { address, file, operation }: Job) {
  const args = ["reconcile", file, "-o", operation, "--key-column", "key", "--where", "status=paid", "--json"];
  const apply = ["--result-column", "id", "--apply", "--reason", "benchmark", "--address", address];
  const from = performance.now();
  const command = await workspace.start(operation, process.execPath, [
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
  return { seconds, peakMb };
}

/** In seconds. `whole` includes comparing before and after the status is marked, and filling in the dialog. */
async function byConsole(browser: Browser, { address, file, operation }: Job) {
  await using page = await browser.newPage();
  await page.goto(`http://${address}/#/reconcile?operation=${operation}`);
  await page.getByLabel("CSV file").waitFor();
  const from = performance.now();
  await page.getByLabel("CSV file").setInputFiles(file);
  await page.getByLabel("Meaning of status paid").selectOption("happened");
  await page.getByRole("button", { name: `Apply to ${whole(RECORDS)} records` }).click();
  await page.getByLabel("Reason").fill("benchmark");
  await page.getByLabel("Your name").fill("benchmark");
  const confirmed = performance.now();
  await page.keyboard.press("Enter");
  await page.getByText(`Resolved ${whole(RECORDS)} records`).waitFor({ timeout: 300_000 });
  return { whole: (performance.now() - from) / 1000, run: (performance.now() - confirmed) / 1000 };
}

/** Thirty columns, some of them quoted, like the export of a payment provider. */
function* exportRows(count: number): Generator<string> {
  const others = Array.from({ length: 24 }, (_, n) => `column_${n}`).join();
  yield `id,created,description,amount,status,key,${others}\r\n`;
  for (let first = 0; first < count; first += 1000) {
    const rows = Array.from({ length: 1000 }, (_, n) => ((first + n) * ROWS) / count);
    const start = (row: number) => `ch_3Pq${row}AbCdEfGhIjKl,2026-05-01 12:00:00,"Order ${row}, ""express""",19.99`;
    yield rows.map((row) => `${start(row)},paid,${keyOf(row)},${others}\r\n`).join("");
  }
}

async function leaveUnknownRecords(address: string, operation: string): Promise<void> {
  const client = openOnceward({ address });
  for (let first = 0; first < RECORDS; first += BATCH) {
    const items = Array.from({ length: BATCH }, (_, n) => ({
      address: { operation, key: keyOf(((first + n) * ROWS) / RECORDS) },
      leaseMs: LEASE_MS,
    }));
    await client.call("IdempotencyService/BeginBatch", { items });
  }
  client.close();
  await pause(2 * LEASE_MS);
}
