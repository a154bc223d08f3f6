import { setTimeout as pause } from "node:timers/promises";
import { untilReady } from "../../test/support/ready.ts";
import { budgetTable } from "../budgets.ts";
import { describeMachine, machineLines } from "../machine.ts";
import { type Options, POSTGRES_PARTS } from "../options.ts";
import { IDLE_AFTER_MS, peakResidentMb, residentMb } from "../process/memory.ts";
import { resultsOf } from "../results.ts";
import { spread } from "../statistics.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { BUNDLE, buildBundle } from "../support/bundle.ts";
import { Loader } from "../support/loader.ts";
import { startSidecar } from "../support/servers.ts";
import { table, whole } from "../table.ts";
import { besideBaseline, byRecords } from "./cpu.ts";
import { diskUse } from "./disk.ts";
import { inboxLatency } from "./inbox.ts";
import type { Part } from "./part.ts";
import { startServer } from "./subjects.ts";

const LOOPS = 64;

/** The PostgreSQL store's CPU, disk and memory. */
export async function postgres(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { size, only = POSTGRES_PARTS } = options;
  const machine = describeMachine(deps.workspace.directory);
  const run: Record<(typeof POSTGRES_PARTS)[number], () => Promise<Part>> = {
    cpu: () => besideBaseline(size, deps),
    scale: () => byRecords(size, deps),
    disk: () => diskUse(deps),
    memory: () => sidecarMemory(options, deps),
    inbox: () => inboxLatency(deps),
  };
  const parts: Part[] = [];
  for (const name of POSTGRES_PARTS) if (only.includes(name)) parts.push(await run[name]());
  const budgets = parts.flatMap((part) => part.budgets);
  const variants = parts.flatMap(({ measured }) => measured);
  const hasRounds = only.includes("cpu") || only.includes("scale");
  return {
    heading: [
      ...machineLines(machine),
      `parts     ${only.join(", ")}`,
      ...(hasRounds ? [`run       ${size.rounds} alternating rounds; ratios are medians with quartiles`] : []),
    ],
    tables: [...parts.map((part) => part.table), budgetTable(budgets)],
    figures: Object.fromEntries(parts.flatMap(({ figures = {} }) => Object.entries(figures))),
    results: resultsOf({ suite: options.suite, machine, budgets, variants, run: { rounds: size.rounds } }),
  };
}

async function sidecarMemory({ size, loops = LOOPS }: Options, deps: SuiteDeps): Promise<Part> {
  const { workspace, progress, signal } = deps;
  progress.show("the sidecar's memory");
  buildBundle();
  await using cleanup = new AsyncDisposableStack();
  const { server, database } = await startServer(cleanup);
  const env = { ONCEWARD_POSTGRES_TIMEOUT: "10s" };
  const sidecar = await startSidecar(workspace, "sidecar", {
    store: server.url(database),
    program: BUNDLE,
    flags: [],
    env,
  });
  cleanup.defer(sidecar.end);
  await untilReady(sidecar.ops);
  await pause(IDLE_AFTER_MS, undefined, { signal });
  const idleMb = residentMb(sidecar.pid);
  const loader = await Loader.start(workspace, "the load process");
  await loader.prepare("postgres", { client: "grpc", address: sidecar.address, calls: "mix" });
  const { calls } = await loader.burst("postgres", { loops, ms: size.loadSeconds * 1000 });
  const peakMb = peakResidentMb(sidecar.pid);
  const header = ["Sidecar", "Idle, MB", `Peak with ${loops} callers, MB`, "Calls"];
  return {
    table: table(header, [["bundle", ...[idleMb, peakMb, calls].map(whole)]]),
    budgets: [{ id: "PG-memory", measured: spread([peakMb]) }],
    measured: [{ idleMb, peakMb, calls }],
    figures: { "postgres-idle": whole(idleMb), "postgres-load": whole(peakMb) },
  };
}
