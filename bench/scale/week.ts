/** Bytes per effect in a store that has run for a week with the default retentions. */
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { createClient } from "@redis/client";
import { systemClock } from "../../src/base/clock.ts";
import { durationMs, epochMs, epochUs } from "../../src/base/units.ts";
import { toStoredResult } from "../../src/domain/result.ts";
import { EVERY_KEY, expiryStart } from "../../src/store/embedded/keys.ts";
import { openDatabase } from "../../src/store/embedded/leveldb/database.ts";
import { openEmbeddedStore } from "../../src/store/embedded/open.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { expectAnswer, repeat } from "../load/loops.ts";
import { RETENTION_MS, randomFingerprint, randomKey, randomResult, randomTextResult } from "../load/payloads.ts";
import { CONTEXT, withPowertools } from "../load/powertools.ts";
import { beginCommand, completeCommand, openStoreOf, RETENTION } from "../load/store-work.ts";
import type { SuiteDeps } from "../suite.ts";
import { bytesIn } from "../support/files.ts";
import { startRedis } from "../support/servers.ts";
import { COMPACT_EFFECTS, fillCompactWeek } from "./compact-week.ts";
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
/** The embedded sweep may look at a record up to a minute late. */
const SWEEP_DELAY_MS_MAX = 120_000;

/** Bytes per effect for one result size. */
export interface WeekResult {
  readonly resultBytes: number;
  readonly redis: number;
  readonly embedded: number;
  /** The same stores with compact tombstones. */
  readonly compact: number;
  readonly "embedded-compact": number;
  readonly powertools: number;
}

export async function measureWeek(deps: SuiteDeps): Promise<WeekResult[]> {
  const results: WeekResult[] = [];
  for (const resultBytes of RESULT_SIZES) {
    deps.progress.show(`a week of ${resultBytes}-byte results`);
    results.push({
      resultBytes,
      redis: await inRedis(resultBytes, deps),
      embedded: await inEmbedded({ resultBytes, compact: false }, deps),
      compact: await inCompactRedis(resultBytes, deps),
      "embedded-compact": await inEmbedded({ resultBytes, compact: true }, deps),
      powertools: await inPowertools(resultBytes, deps),
    });
  }
  return results;
}

interface Effect {
  readonly resultBytes: number;
  readonly compact: boolean;
}

async function finishEffect(
  store: IdempotencyStore,
  { resultBytes, compact }: Effect,
  { retentionMs = RETENTION_MS, stream = "" } = {},
): Promise<void> {
  const address = { namespace: "default", operation: "charge", stream, key: randomKey() };
  const retention = { ...RETENTION, compact };
  const begun = await store.begin(address, { ...beginCommand(randomFingerprint(), retention), owner: OWNER });
  if (begun.kind !== "started") throw new Error(`Begin of a new record: ${begun.kind}`);
  const input = { body: randomResult(resultBytes), contentType: "application/json", metadata: {}, reference: "" };
  const asked = { result: toStoredResult(input, resultBytes), retentionMs: durationMs(retentionMs) };
  const completed = await store.complete(address, { ...completeCommand(begun.record.token, retention), ...asked });
  expectAnswer("Complete", completed.kind, "stored");
}

/** Finishes a week of effects. The results of the first six days get a retention of 1 ms, and `expire` awaits it. */
async function fillWeek(store: IdempotencyStore, effect: Effect, expire: () => Promise<void>): Promise<void> {
  const finish = (retentionMs: number) => () => finishEffect(store, effect, { retentionMs });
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
    await fillWeek(store, { resultBytes, compact: false }, () => info.deleteExpired()).finally(() => store.close());
  });
  return bytes / EFFECTS;
}

async function inCompactRedis(resultBytes: number, deps: SuiteDeps): Promise<number> {
  const bytes = await redisBytes(deps, (socket) =>
    fillCompactWeek(socket, (store, stream) => finishEffect(store, { resultBytes, compact: true }, { stream })),
  );
  return bytes / COMPACT_EFFECTS;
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

async function inEmbedded(effect: Effect, { workspace, signal }: SuiteDeps): Promise<number> {
  const directory = join(workspace.directory, `embedded-week-${effect.resultBytes}-${effect.compact}`);
  let aheadMs = 0;
  const clock = {
    now: () => epochMs(systemClock.now() + aheadMs),
    nowUs: () => epochUs(systemClock.nowUs() + aheadMs * 1000),
  };
  const opened = Promise.withResolvers<Awaited<ReturnType<typeof openDatabase>>>();
  const store = await openEmbeddedStore({
    ...{ directory, clock, logger: silentLogger, sweepEveryMs: POLL_MS },
    async openDatabase(path, options) {
      const database = await openDatabase(path, options);
      opened.resolve(database);
      return database;
    },
  });
  const expire = async () => {
    const database = await opened.promise;
    aheadMs += SWEEP_DELAY_MS_MAX;
    const due = { gte: expiryStart(0), lt: expiryStart(Math.floor(clock.now() / 1000)) };
    while ((await database.keys(due, 1)).length > 0) await pause(POLL_MS, undefined, { signal });
    await database.compact(EVERY_KEY);
  };
  await fillWeek(store, effect, expire).finally(() => store.close());
  return bytesIn(directory) / EFFECTS;
}
