import type { Workload } from "../load/protocol.ts";
import { describeMachine, machineLines } from "../machine.ts";
import type { Options } from "../options.ts";
import { seeded, shuffled } from "../random.ts";
import { resultsOf } from "../results.ts";
import { pairedRatios, spread } from "../statistics.ts";
import type { SuiteDeps, SuiteResult } from "../suite.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { Loader } from "../support/loader.ts";
import { startSidecar, untilServed } from "../support/servers.ts";
import { ratio, table, whole } from "../table.ts";
import { startCluster, startShards } from "./servers.ts";
import { measureTraffic } from "./traffic.ts";

const LOOPS = 64;
const WARM_UP_BURST_MS = 500;

const CALLERS = [
  { title: "Unary gRPC", workload: (address: string): Workload => ({ client: "grpc", address, calls: "pairs" }) },
  {
    title: "TypeScript client",
    workload: (address: string): Workload => ({ client: "library", address, calls: "pairs" }),
  },
  {
    title: "Batches of 100",
    workload: (address: string): Workload => ({ client: "grpc", address, calls: "pairs-100" }),
  },
];
const STORES = { shards: startShards, cluster: startCluster };

type StoreName = keyof typeof STORES;

/** One burst. */
interface Sample {
  readonly caller: string;
  readonly store: StoreName;
  readonly callsPerSecond: number;
  readonly sidecarUsPerCall: number;
  readonly redisUsPerCall: number;
}

/** A cluster of three masters beside three independent shards, and the cluster's background traffic. */
export async function cluster(options: Options, deps: SuiteDeps): Promise<SuiteResult> {
  const { size, seed, loops = LOOPS } = options;
  const rounds = Math.ceil(size.rounds / size.sets);
  const machine = describeMachine(deps.workspace.directory);
  const samples: Sample[] = [];
  for (let set = 0; set < size.sets; set++) {
    samples.push(...(await measureSet({ ...options, seed: seed + set, loops }, rounds, deps)));
    await deps.workspace.reset();
  }
  const traffic = await measureTraffic(deps);
  const rows = CALLERS.map(({ title }) => {
    const values = (store: StoreName, of: Exclude<keyof Sample, "caller" | "store">) =>
      samples.filter((one) => one.caller === title && one.store === store).map((one) => one[of]);
    const relative = (of: Parameters<typeof values>[1]) =>
      spread(pairedRatios(values("cluster", of), values("shards", of)));
    const shardsPerSecond = spread(values("shards", "callsPerSecond")).median;
    return {
      title,
      shardsPerSecond,
      calls: relative("callsPerSecond"),
      sidecarCpu: relative("sidecarUsPerCall"),
      redisCpu: relative("redisUsPerCall"),
    };
  });
  const limited = (value: number, limit: number | undefined, unit = 1) => [
    whole(value / unit),
    whole((limit ?? Number.NaN) / unit),
  ];
  return {
    heading: [
      ...machineLines(machine),
      `run       ${size.sets} sets of ${rounds} rounds of ${size.burstMs} ms, ${loops} callers, seed ${seed}`,
    ],
    tables: [
      table(
        ["Caller", "Calls/s on shards", "Cluster: calls/s", "Sidecar CPU per call", "Redis CPU per call"],
        rows.map((row) => [
          row.title,
          whole(row.shardsPerSecond),
          ...[row.calls, row.sidecarCpu, row.redisCpu].map(ratio),
        ]),
      ),
      table(
        ["One sidecar, no calls", "Commands", "Target", "kB", "Target"],
        traffic.map(({ title, commands, bytes, limit }) => [
          title,
          ...limited(commands, limit.commands),
          ...limited(bytes, limit.bytes, 1000),
        ]),
      ),
    ],
    results: resultsOf({
      suite: options.suite,
      machine,
      budgets: [],
      variants: [...rows, ...traffic],
      run: { rounds, sets: size.sets, burstMs: size.burstMs, loops, seed },
    }),
  };
}

/** Starts new servers and sidecars, warms them up, and measures every caller on both stores in each round. */
async function measureSet(options: Options & { readonly loops: number }, rounds: number, deps: SuiteDeps) {
  const { size, loops } = options;
  const { workspace, progress, signal } = deps;
  const loader = await Loader.start(workspace, "caller");
  const bursts: ((ms: number) => Promise<Sample & { readonly calls: number }>)[] = [];
  for (const store of ["shards", "cluster"] as const) {
    const { store: setting, servers } = await STORES[store](workspace, store);
    const sidecar = await startSidecar(workspace, store, {
      store: setting,
      profileDirectory: options.profileDirectory,
    });
    await untilServed(store, sidecar.ops);
    const cpu = () => [cpuUsedUs(sidecar.pid), servers.reduce((sum, { pid }) => sum + cpuUsedUs(pid), 0)] as const;
    for (const { title: caller, workload } of CALLERS) {
      await loader.prepare(`${store} ${caller}`, workload(sidecar.address));
      bursts.push(async (ms) => {
        signal.throwIfAborted();
        const before = cpu();
        const { calls, seconds } = await loader.burst(`${store} ${caller}`, { loops, ms });
        const after = cpu();
        const [sidecarUsPerCall, redisUsPerCall] = [(after[0] - before[0]) / calls, (after[1] - before[1]) / calls];
        return { caller, store, calls, callsPerSecond: calls / seconds, sidecarUsPerCall, redisUsPerCall };
      });
    }
  }
  progress.show("cluster: warming up");
  for (const burst of bursts) {
    for (let calls = 0; calls < size.warmUp.single; ) calls += (await burst(WARM_UP_BURST_MS)).calls;
  }
  const random = seeded(options.seed);
  const samples: Sample[] = [];
  for (let round = 1; round <= rounds; round++) {
    progress.show(`cluster: round ${round} of ${rounds}`);
    for (const burst of shuffled(bursts, random)) samples.push(await burst(size.burstMs));
  }
  return samples;
}
