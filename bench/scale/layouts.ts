/** Redis CPU per effect for each way to store records, compared with a release that keeps small bodies inline. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Redis } from "ioredis";
import { locationOf, type RecordAddress } from "../../src/domain/address.ts";
import type { CompleteCommand } from "../../src/domain/complete.ts";
import type { StoreFormat } from "../../src/domain/store-format.ts";
import type { StoreCall } from "../../src/store/port.ts";
import { ShardKeys } from "../../src/store/redis/scripts/keys.ts";
import { ROOT, treeOf } from "../../test/contract/tree.ts";
import { FINGERPRINT_ALGORITHM, RETENTION_MS, randomFingerprint, randomResult } from "../load/payloads.ts";
import { seeded, shuffled } from "../random.ts";
import { pairedRatios, type Spread, spread } from "../statistics.ts";
import type { SuiteDeps } from "../suite.ts";
import { cpuUsedUs } from "../support/cpu.ts";
import { startRedis } from "../support/servers.ts";

const RELEASE = "b3cb2b8";
/** Calls per script, and effects per burst. */
const MODES = { single: { calls: 1, effects: 500 }, batched: { calls: 100, effects: 3000 } } as const;
type Mode = keyof typeof MODES;

interface Layout {
  readonly layout: string;
  readonly tree: string;
  readonly format?: StoreFormat;
  readonly compact?: boolean;
}

export interface LayoutResult extends Record<Mode, { readonly us: Spread; readonly ratio: Spread }> {
  readonly layout: string;
}

/** Without git's history there is no release to compare with, and the ratios are NaN. */
export async function measureLayouts(
  { rounds, seed }: { readonly rounds: number; readonly seed: number },
  deps: SuiteDeps,
): Promise<LayoutResult[]> {
  const release = treeOf({ commit: RELEASE });
  const layouts: Layout[] = [
    ...(release === undefined ? [] : [{ layout: RELEASE, tree: release.path }]),
    { layout: "format 1", tree: ROOT, format: 1 },
    { layout: "format 2", tree: ROOT },
    { layout: "compact tombstones", tree: ROOT, compact: true },
  ];
  const [random, stores] = [seeded(seed), await Promise.all(layouts.map((one, n) => start(one, n, deps)))];
  try {
    // Round 0 warms up.
    for (let round = 0; round <= rounds; round++) {
      deps.progress.show(`layouts: round ${round} of ${rounds}`);
      for (const mode of ["single", "batched"] as const) {
        deps.signal.throwIfAborted();
        for (const store of shuffled(stores, random)) await store.burst(mode);
      }
    }
  } finally {
    await Promise.all(stores.map(({ close }) => close()));
    release?.remove();
  }
  const base = stores.find(({ layout }) => layout === RELEASE);
  return stores.map(({ layout, us }) => {
    const summary = (mode: Mode) => ({
      us: spread(us[mode].slice(1)),
      ratio: spread(base === undefined ? [] : pairedRatios(us[mode].slice(1), base.us[mode].slice(1))),
    });
    return { layout, single: summary("single"), batched: summary("batched") };
  });
}

/** Gives the buckets of these addresses the 32 fields that they have in a store with 60 million tombstones. */
async function fillBuckets(socket: string, addresses: readonly RecordAddress[]): Promise<void> {
  const [redis, keys, value] = [new Redis({ path: socket }), new ShardKeys(), Buffer.alloc(40, 0xff)];
  const pipeline = redis.pipeline();
  for (const [n, address] of addresses.entries()) {
    const bucket = keys.bucket(locationOf(address));
    pipeline.hset(bucket, ...Array.from({ length: 32 }, () => [randomResult(24), value]).flat());
    // At that load, one write in four has to extend its bucket's expiry.
    pipeline.pexpire(bucket, n % 4 === 0 ? RETENTION_MS / 2 : 7 * RETENTION_MS);
  }
  await pipeline.exec().finally(() => redis.disconnect());
}

/** Each build is driven with the commands of its own tests, whose interface has not changed. */
async function start({ layout, tree, format = 2, compact = false }: Layout, index: number, { workspace }: SuiteDeps) {
  const from = <Module>(path: string): Promise<Module> => import(pathToFileURL(join(tree, path)).href);
  const commands = await from<typeof import("../../test/support/commands.ts")>("test/support/commands.ts");
  const harness = await from<typeof import("../../test/support/redis-harness.ts")>("test/support/redis-harness.ts");
  const { openRedisStore } = await from<typeof import("../../src/store/redis/open.ts")>("src/store/redis/open.ts");
  const server = await startRedis(workspace, `layout-${index}`);
  const shards = [{ name: "main", url: `redis+unix://${server.address}` }];
  const store = await openRedisStore(harness.storeOptions(shards, { format }));
  const retention = { compact };

  async function runEffects(addresses: readonly RecordAddress[]): Promise<void> {
    const begins = addresses.map((at) => {
      const fingerprints = [{ algorithm: FINGERPRINT_ALGORITHM, digest: randomFingerprint() }];
      return { at, command: commands.beginCommand({ fingerprints, retention }) };
    });
    const completes = (await store.beginMany(begins)).map((begun): StoreCall<CompleteCommand> => {
      if (begun.status === "rejected" || begun.value.kind !== "started") throw new Error("a Begin did not start");
      const { address: at, token } = begun.value.record;
      const result = commands.result({ body: randomResult() });
      return { at, command: commands.completeCommand(token, { result, retention }) };
    });
    const completed = await store.completeMany(completes);
    if (completed.some(({ status }) => status === "rejected")) throw new Error("a Complete failed");
  }

  const us: Record<Mode, number[]> = { single: [], batched: [] };
  async function burst(mode: Mode): Promise<void> {
    const { calls, effects } = MODES[mode];
    const addresses = Array.from({ length: effects }, () => commands.address());
    if (compact) await fillBuckets(server.address, addresses);
    const before = cpuUsedUs(server.pid);
    for (let done = 0; done < effects; done += calls) await runEffects(addresses.slice(done, done + calls));
    us[mode].push((cpuUsedUs(server.pid) - before) / effects);
  }
  return { layout, us, burst, close: () => store.close().then(() => server.end()) };
}
