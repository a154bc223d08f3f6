/** Bytes per effect in a store that has run for a week with the default retentions. */
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { createClient } from "@redis/client";
import { systemClock } from "../../src/base/clock.ts";
import { durationMs } from "../../src/base/units.ts";
import { toStoredResult } from "../../src/domain/result.ts";
import { EVERY_KEY } from "../../src/store/embedded/keys.ts";
import { openDatabase } from "../../src/store/embedded/leveldb/database.ts";
import { openEmbeddedStore } from "../../src/store/embedded/open.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { expectAnswer, repeat } from "../load/loops.ts";
import { RETENTION_MS, randomKey, randomResult, randomTextResult } from "../load/payloads.ts";
import { CONTEXT, withPowertools } from "../load/powertools-work.ts";
import { beginCommand, completeCommand, openStoreOf } from "../load/store-work.ts";
import type { SuiteDeps } from "../suite.ts";
import { bytesIn } from "../support/files.ts";
import { startRedis } from "../support/servers.ts";
import { recordAt } from "./filled-store.ts";
import { RedisInfo } from "./redis-info.ts";

const RESULT_SIZES = [0, 100, 900, 4000];
const DAYS = 7;
/** Leaves Redis' hash tables about half full, as the 60 million records of 100 effects per second do. */
const EFFECTS_PER_DAY = 2000;
const EFFECTS = DAYS * EFFECTS_PER_DAY;
const LOOPS = 256;
const POLL_MS = 20;
/** As long as the name of a Kubernetes pod. */
const OWNER = "payments-7d9f8b6c5-x2x4q";
/** The bodies in the embedded store, by the first byte of their key. */
const BODIES = { gte: Buffer.from("b"), lt: Buffer.from("c") };

/** Bytes per effect for one result size. */
export interface WeekResult {
  readonly resultBytes: number;
  readonly redis: number;
  readonly embedded: number;
  readonly powertools: number;
}

export async function measureWeek(deps: SuiteDeps): Promise<WeekResult[]> {
  const results: WeekResult[] = [];
  for (const resultBytes of RESULT_SIZES) {
    deps.progress.show(`a week of ${resultBytes}-byte results`);
    const redis = await inRedis(resultBytes, deps);
    const embedded = await inEmbedded(resultBytes, deps);
    results.push({ resultBytes, redis, embedded, powertools: await inPowertools(resultBytes, deps) });
  }
  return results;
}

/** Finishes a week of effects. The results of the first six days get a retention of 1 ms, and `expire` awaits it. */
async function fillWeek(store: IdempotencyStore, resultBytes: number, expire: () => Promise<void>): Promise<void> {
  let next = 0;
  const finish = (retentionMs: number) => async () => {
    const { address, digest } = recordAt(next++);
    const begun = await store.begin(address, { ...beginCommand(digest), owner: OWNER });
    if (begun.kind !== "started") throw new Error(`Begin of a new record: ${begun.kind}`);
    const input = { body: randomResult(resultBytes), contentType: "application/json", metadata: {}, reference: "" };
    const asked = { result: toStoredResult(input, resultBytes), retentionMs: durationMs(retentionMs) };
    const completed = await store.complete(address, { ...completeCommand(begun.record.token), ...asked });
    expectAnswer("Complete", completed.kind, "stored");
  };
  await repeat(EFFECTS - EFFECTS_PER_DAY, LOOPS, finish(1));
  await expire(); // LevelDB drops overwritten entries only when it merges a table with an earlier one
  await repeat(EFFECTS_PER_DAY, LOOPS, finish(RETENTION_MS));
  await expire();
}

/** The memory of a new Redis that is freed by deleting what `fill` has stored. */
async function redisBytes(deps: SuiteDeps, fill: (socket: string, info: RedisInfo) => Promise<void>): Promise<number> {
  deps.signal.throwIfAborted();
  const server = await startRedis(deps.workspace, "redis-week");
  const info = new RedisInfo(server.address);
  try {
    await fill(server.address, info);
    return await info.flush();
  } finally {
    info.close();
    await server.end();
  }
}

async function inRedis(resultBytes: number, deps: SuiteDeps): Promise<number> {
  const bytes = await redisBytes(deps, async (socket, info) => {
    const store = await openStoreOf(`redis+unix://${socket}`);
    await fillWeek(store, resultBytes, () => info.deleteExpired()).finally(() => store.close());
  });
  return bytes / EFFECTS;
}

/** Powertools has one expiry, so it must keep every result for the week to reject duplicates for as long. */
async function inPowertools(resultBytes: number, deps: SuiteDeps): Promise<number> {
  const bytes = await redisBytes(deps, async (path) => {
    const client = await createClient({ socket: { path, tls: false } }).connect();
    const once = withPowertools(client, DAYS * RETENTION_MS, async () => randomTextResult(resultBytes));
    const call = async () => void (await once(randomKey(), CONTEXT));
    await repeat(EFFECTS_PER_DAY, LOOPS, call).finally(() => client.destroy());
  });
  return bytes / EFFECTS_PER_DAY;
}

async function inEmbedded(resultBytes: number, { workspace, signal }: SuiteDeps): Promise<number> {
  const directory = join(workspace.directory, `embedded-week-${resultBytes}`);
  const opened = Promise.withResolvers<Awaited<ReturnType<typeof openDatabase>>>();
  const store = await openEmbeddedStore({
    ...{ directory, clock: systemClock, logger: silentLogger, sweepEveryMs: POLL_MS },
    async openDatabase(path, options) {
      const database = await openDatabase(path, options);
      opened.resolve(database);
      return database;
    },
  });
  const expire = async () => {
    const database = await opened.promise;
    while ((await database.keys(BODIES, EFFECTS_PER_DAY + 1)).length > EFFECTS_PER_DAY) {
      await pause(POLL_MS, undefined, { signal });
    }
    await database.compact(EVERY_KEY);
  };
  await fillWeek(store, resultBytes, expire).finally(() => store.close());
  return bytesIn(directory) / EFFECTS;
}
