/** Stores on the real clock, and effects on them. */

import { expect, onTestFinished } from "vitest";
import { parseDurability } from "../../../src/config/redis/durability.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { LATEST_RELEASE } from "../../contract/releases.ts";
import { treeOf } from "../../contract/tree.ts";
import { address, beginCommand, completeCommand, HOUR } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { openPostgresAt, type PostgresParts } from "../../support/postgres-harness.ts";
import { PostgresServer, type PostgresServerParts } from "../../support/postgres-server.ts";
import { narrow } from "../../support/subject.ts";

export const POLL = { timeout: 60_000, interval: 25 };

/** ONCEWARD_DURABILITY=none. */
export const ACCEPTS_LAG = { durability: parseDurability("none") };

/** Removes the server when the test ends. */
export function owned<Server extends { remove(): Promise<void> }>(server: Server): Server {
  onTestFinished(() => server.remove());
  return server;
}

export async function server(parts?: PostgresServerParts): Promise<PostgresServer> {
  return owned(await PostgresServer.start(parts));
}

export async function storeAt(url: string, parts?: PostgresParts): Promise<IdempotencyStore> {
  const store = await openPostgresAt(url, parts);
  onTestFinished(() => store.close());
  return store;
}

export const serving = (store: IdempotencyStore) => expect.poll(() => store.status().reason, POLL).toBe("");

/** Waits until a loss has stopped the store. */
export const stopped = (store: IdempotencyStore) =>
  expect.poll(() => store.lossConfirmation?.waiting(), POLL).toHaveLength(1);

export const at = (key: string) => address({ namespace: "default", key });
export const begin = (store: IdempotencyStore, key: string, attemptId = "other") =>
  store.begin(at(key), beginCommand({ attemptId, leaseMs: HOUR }));

/** Runs an effect, and returns the time at which it began, ms. */
export async function effect(store: IdempotencyStore, key: string): Promise<number> {
  const { record } = narrow("started", await begin(store, key, key));
  narrow("stored", await store.complete(at(key), completeCommand(record.token)));
  return record.createdAt;
}

export function effects(store: IdempotencyStore, prefix: string, count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, (_, n) => effect(store, prefix + n)));
}

/** Retries those effects once, and returns how many of them run again. */
export async function countRunAgain(store: IdempotencyStore, prefix: string, count: number): Promise<number> {
  const retries = await Promise.allSettled(Array.from({ length: count }, (_, n) => begin(store, prefix + n)));
  return retries.filter((retry) => retry.status === "fulfilled" && retry.value.kind === "started").length;
}

/** The number of those effects that the store still has. It retries while the store reconnects. */
export async function countKept(store: IdempotencyStore, prefix: string, count: number): Promise<number> {
  const read = () => Promise.all(Array.from({ length: count }, (_, n) => store.get(at(prefix + n))));
  const found = await eventually(read);
  return found.filter((one) => one.kind === "found" && one.record.state === "succeeded").length;
}

export function isInGap(store: IdempotencyStore, time: number): boolean {
  return store.status().gaps.some(({ from, to }) => from <= time && time <= to);
}

export async function replicaOf(primary: PostgresServer, isSynchronous = false): Promise<PostgresServer> {
  const replica = owned(await primary.baseBackup({ asReplica: true }));
  await replica.resume();
  if (isSynchronous) primary.configure("synchronous_standby_names = standby");
  await primary.reload();
  const state = async () => (await primary.sql("SELECT sync_state FROM pg_stat_replication"))[0]?.sync_state;
  await expect.poll(state, POLL).toBe(isSynchronous ? "sync" : "async");
  return replica;
}

/** Like {@link storeAt}, with the code of the latest release. Undefined if the clone has no history. */
export async function releasedStoreAt(url: string, parts?: PostgresParts): Promise<IdempotencyStore | undefined> {
  const tree = treeOf(LATEST_RELEASE);
  if (tree === undefined) return undefined;
  const released: { openPostgresAt: typeof openPostgresAt } = await import(
    `${tree.path}/test/support/postgres-harness.ts`
  );
  const store = await released.openPostgresAt(url, parts);
  onTestFinished(() => store.close());
  return store;
}

/** The statements that a message tells an administrator to run. */
export function statementsIn(message: string): string {
  return /run ((?:GRANT|ALTER) .*)/.exec(message)?.[1] ?? `no statement in: ${message}`;
}
