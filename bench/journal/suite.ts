/** What it costs to list and to verify a period, by the size of the whole journal. */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import { untilReady } from "../../test/support/ready.ts";
import { describeMachine, machineLines } from "../machine.ts";
import { type Options, STORES } from "../options.ts";
import { serverCpuUs, startServer } from "../postgres/subjects.ts";
import { peakResidentMb } from "../process/memory.ts";
import { resultsOf } from "../results.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { ensureRedis, startRedis, startSidecar } from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";
import { decimals, table, whole } from "../table.ts";
import { DAY_MS, DAY_ROWS, keyOf, SCOPE, seed } from "./seed.ts";

const ROWS = [100_000, 1_000_000];
const COMMANDS = [
  { name: "list a day", days: 1, run: list },
  { name: "verify a day", days: 1, run: verify },
  { name: "verify 10 days", days: 10, run: verify },
];
/** Makes a command print its own CPU time and peak memory as the last line of stderr. */
const USAGE = 'data:text/javascript,process.on("exit",()=>console.error(JSON.stringify(process.resourceUsage())))';

interface Span {
  readonly from: string;
  readonly to: string;
  /** The rows of the period, by their numbers. */
  readonly first: number;
  readonly count: number;
}

/** The arguments of a command, and how many records its output has. */
interface Run {
  readonly args: readonly string[];
  readonly countOf: (stdout: string) => number;
}

export async function journal({ suite, only }: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const machine = describeMachine(deps.workspace.directory);
  buildBundle();
  const variants = [];
  for (const store of STORES.filter((name) => only?.includes(name) ?? true)) {
    for (const rows of ROWS) variants.push(...(await measureStore(store, rows, deps)));
  }
  const cells = variants.map(({ store, name, rows, seconds, commandMs, serverMs, commandMb, sidecarMb }) => [
    ...[store, name, whole(rows), decimals(seconds, 1)],
    ...[commandMs, serverMs, commandMb, sidecarMb].map(whole),
  ]);
  const costs = ["Time, s", "Command, CPU ms", "Sidecar and store, CPU ms", "Command, MB", "Sidecar, MB"];
  return {
    heading: machineLines(machine),
    tables: [table(["Store", "Command", "Journal rows", ...costs], cells, 2)],
    results: resultsOf({ suite, machine, budgets: [], variants, run: {} }),
  };
}

async function measureStore(store: string, rows: number, { workspace, progress, signal }: SuiteDeps) {
  await using cleanup = new AsyncDisposableStack();
  const { url, cpuUs } = await startStore(store, `${store}-${rows}`, workspace, cleanup);
  const allDays = rows / DAY_ROWS;
  const start = (Math.floor(Date.now() / DAY_MS) - allDays) * DAY_MS;
  progress.show(`${store}: writing ${whole(rows)} rows`);
  await seed(url, rows, start, signal);
  const env = { ONCEWARD_POSTGRES_TIMEOUT: "30s" };
  const sidecar = await startSidecar(workspace, "sidecar", { store: url, program: BUNDLE, flags: [], env });
  cleanup.defer(sidecar.end);
  await untilReady(sidecar.ops);
  const measured = [];
  for (const { name, days, run } of COMMANDS) {
    progress.show(`${store} with ${whole(rows)} rows: ${name}`);
    const day = Math.floor((allDays - days) / 2);
    const [from = "", to = ""] = [day, day + days].map((one) => new Date(start + one * DAY_MS).toISOString());
    const count = days * DAY_ROWS;
    const { args, countOf } = run({ from, to, first: day * DAY_ROWS, count }, workspace);
    const connection = ["-o", SCOPE.operation, "--address", sidecar.address, "--timeout", "60s"];
    const serverUs = () => cpuUsedUs(sidecar.pid) + cpuUs();
    const [startedAt, before] = [performance.now(), serverUs()];
    const command = ["--import", USAGE, BUNDLE, ...args, ...connection];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, command, { signal, maxBuffer: 2 ** 28 });
    const [seconds, serverMs] = [(performance.now() - startedAt) / 1000, (serverUs() - before) / 1000];
    if (countOf(stdout) !== count) throw new Error(`${name} found ${countOf(stdout)} of ${count} records`);
    const usage: NodeJS.ResourceUsage = JSON.parse(stderr.trimEnd().split("\n").at(-1) ?? "");
    const commandMs = (usage.userCPUTime + usage.systemCPUTime) / 1000;
    const memory = { commandMb: (usage.maxRSS * 1024) / 1e6, sidecarMb: peakResidentMb(sidecar.pid) };
    measured.push({ store, name, rows, seconds, commandMs, serverMs, ...memory });
  }
  return measured;
}

async function startStore(kind: string, name: string, workspace: Workspace, cleanup: AsyncDisposableStack) {
  if (kind === "postgres") {
    const { server, database } = await startServer(cleanup);
    return { url: server.url(database), cpuUs: () => serverCpuUs(server) };
  }
  if (kind === "embedded") return { url: `embedded:${join(workspace.directory, name)}`, cpuUs: () => 0 };
  ensureRedis();
  const redis = cleanup.adopt(await startRedis(workspace, name), (server) => server.end());
  return { url: `redis+unix://${redis.address}`, cpuUs: () => cpuUsedUs(redis.pid) };
}

function list({ from, to, count }: Span): Run {
  const period = ["--finished-after", from, "--finished-before", to];
  return {
    args: ["list", "--state", "succeeded", ...period, "--limit", String(count + 1), "--csv"],
    countOf: (stdout) => stdout.trimEnd().split("\n").length - 1,
  };
}

function verify({ from, to, first, count }: Span, { directory }: Workspace): Run {
  const path = join(directory, "statement.csv");
  const referenceOf = (n: number) => downstreamKeyOf({ ...SCOPE, key: keyOf(first + n) }).slice(0, 35);
  const rows = Array.from({ length: count }, (_, n) => `tr_${n},${referenceOf(n)},19.99,paid\n`);
  writeFileSync(path, `id,reference,amount,status\n${rows.join("")}`);
  const options = ["--key-column", "reference", "--where", "status=paid", "--json"];
  return {
    args: ["reconcile", path, "--verify", `${from}..${to}`, ...options],
    countOf: (stdout) => JSON.parse(stdout).matched,
  };
}
