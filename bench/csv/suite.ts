import { csvRow } from "../../src/csv/write.ts";
import type { Seen } from "../../src/reconcile/bulk.ts";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import { type ReconcileOptions, reconcile } from "../../src/reconcile/reconcile.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { decimals, table, whole } from "../table.ts";

const SIZES = [1000, 10_000] as const;
const AT = "2026-11-30T14:00:00Z";
const CHUNK_BYTES = 64 * 1024;
const ERRORS = 1000;

/** Prepares the input of that size, and returns the work to measure. */
type Work = (size: number) => () => unknown;

const renewal = (n: number) => `subscription-renewal-${String(n).padStart(7, "0")}`;
const own = (n: number) => unknown(renewal(n), "");
const shared = (n: number) => unknown("renewal-1", `account-${n}`);

/** The size is the number of records and of rows, or the length of each error. */
const WORKS: Readonly<Record<string, Work>> = {
  "reconcile, unrelated descriptions": comparing(own, (n) => [renewal(n), `Invoice ${n}`]),
  "reconcile, descriptions with the keys' start": comparing(own, (n) => [
    renewal(n),
    `Invoice ${n} subscription renewal`,
  ]),
  "reconcile, key cells with the keys' start": comparing(own, (n) => [`Invoice ${n} subscription renewal`, ""]),
  "reconcile, one key in all streams": comparing(shared, () => ["renewal-1", ""]),
  "reconcile, the same inside a text": comparing(shared, (n) => [`Invoice i${n} renewal-1`, ""], { keyInText: true }),
  "reconcile, the same beside downstream keys": comparing(shared, (n) => [
    downstreamKeyOf(shared(n).address, undefined),
    "renewal-1",
  ]),
  "list --csv, errors of letters": listing("x"),
  "list --csv, errors of line breaks": listing("\n"),
};

/** The CPU time of reading an export and of writing a list, at two sizes. */
export async function csv({ suite }: Options, { workspace, progress, signal }: SuiteDeps): Promise<SuiteResult> {
  const machine = describeMachine(workspace.directory);
  const variants = [];
  for (const [name, work] of Object.entries(WORKS)) {
    signal.throwIfAborted();
    progress.show(name);
    // The first run lets V8 optimize the code.
    await cpuMs(work(SIZES[0]));
    variants.push({ name, smallMs: await cpuMs(work(SIZES[0])), largeMs: await cpuMs(work(SIZES[1])) });
  }
  const rows = variants.map(({ name, smallMs, largeMs }) => [
    name,
    whole(smallMs),
    whole(largeMs),
    decimals(largeMs / smallMs, 1),
  ]);
  return {
    heading: machineLines(machine),
    tables: [table(["input", ...SIZES.map((size) => `${whole(size)}, CPU ms`), "ratio"], rows)],
    results: resultsOf({ suite, machine, budgets: [], variants, run: {} }),
  };
}

async function cpuMs(work: () => unknown): Promise<number> {
  const before = process.threadCpuUsage();
  await work();
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1000;
}

function unknown(key: string, stream: string): Seen {
  const address = { namespace: "pay", operation: "charge", stream, key };
  return { address, state: "UNKNOWN", fencingToken: "1", createdAt: AT, startedAt: AT, updatedAt: AT, activeUntil: AT };
}

function comparing(
  recordOf: (n: number) => Seen,
  cellsOf: (n: number) => readonly [key: string, description: string],
  options: Partial<ReconcileOptions> = {},
): Work {
  return (size) => {
    const records = Array.from({ length: size }, (_, n) => recordOf(n));
    const rows = records.map((_, n) => csvRow([...cellsOf(n), "paid"]));
    const file = Buffer.from(`key,description,status\n${rows.join("")}`);
    async function* bytes(): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < file.length; at += CHUNK_BYTES) yield file.subarray(at, at + CHUNK_BYTES);
    }
    return () =>
      reconcile(records, [{ name: "export.csv", bytes }], { keyColumn: "key", allSucceeded: true, ...options });
  };
}

function listing(character: string): Work {
  return (size) => () => Array.from({ length: ERRORS }, (_, n) => csvRow([renewal(n), `${character.repeat(size)}.`]));
}
