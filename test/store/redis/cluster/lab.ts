import { onTestFinished } from "vitest";
import { locationOf } from "../../../../src/domain/address.ts";
import type { IdempotencyStore } from "../../../../src/store/port.ts";
import { LANE_TABLE, LANES, type LanePlace } from "../../../../src/store/redis/cluster/lanes.ts";
import { openRedisStore, type RedisStoreOptions } from "../../../../src/store/redis/open.ts";
import { clusterShards } from "../../../support/cluster-harness.ts";
import { type ClusterOptions, RedisCluster } from "../../../support/redis-cluster.ts";
import { storeOptions } from "../../../support/redis-harness.ts";
import { live } from "../../../support/redis-lab.ts";
import { type Subject, subjectOf } from "../../../support/subject.ts";

/** A cluster that is removed after the test. */
export async function startCluster(options: ClusterOptions = {}): Promise<RedisCluster> {
  const cluster = await RedisCluster.start(options);
  onTestFinished(() => cluster.remove());
  return cluster;
}

/** A store that is closed after the test. */
export async function openStore(url: string, parts: Partial<RedisStoreOptions> = {}): Promise<IdempotencyStore> {
  const store = await openRedisStore(storeOptions(clusterShards(url), parts));
  onTestFinished(() => store.close());
  return store;
}

export function lane(index: number): LanePlace {
  return LANES[index] as LanePlace; // tests use indexes below 64
}

/** A new record in this lane. */
export function recordIn(store: IdempotencyStore, index: number): Subject {
  for (;;) {
    const subject = subjectOf(live(store));
    if (LANE_TABLE.ownerOf(locationOf(subject.at).slot) === index) return subject;
  }
}

export async function finishedIn(store: IdempotencyStore, index: number): Promise<Subject> {
  const subject = recordIn(store, index);
  await subject.finish((await subject.start()).record.token);
  return subject;
}

/** Finishes one effect in every lane. */
export function fillLanes(store: IdempotencyStore): Promise<Subject[]> {
  return Promise.all(LANES.map(({ index }) => finishedIn(store, index)));
}
