/** Every kind of store for one test, and its journal as the API lists it. */
import { expect, onTestFinished } from "vitest";
import type { Messages, Onceward } from "../../clients/typescript/src/index.ts";
import { embedded, POLL, redis, type Sidecar } from "../copy/lab.ts";
import { PostgresServer } from "../support/postgres-server.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { readJournal } from "./read.ts";

export const JOURNAL = { ONCEWARD_JOURNAL: "90d" };

/** Each returns the URL of an empty store. */
export const STORES = {
  embedded: async () => embedded(),
  async shards() {
    const server = await redis();
    return [1, 2, 3].map((db) => `s${db}=${server.url(db)}`).join();
  },
  async cluster() {
    const cluster = await RedisCluster.start();
    onTestFinished(() => cluster.remove());
    return cluster.url();
  },
  async postgres() {
    const server = await PostgresServer.start({ settings: ["fsync = off"] });
    onTestFinished(() => server.remove());
    return server.url(await server.newDatabase());
  },
};
export type StoreName = keyof typeof STORES;
export const ALL_STORES = Object.keys(STORES) as StoreName[];
export const SHARED_STORES = ALL_STORES.filter((name) => name !== "embedded");

type Caller = Pick<Onceward, "call">;

export async function keysIn(sidecar: Caller, request = {}): Promise<string[]> {
  return (await readJournal(sidecar, request)).outcomes.map(({ address }) => address?.key ?? "");
}

export async function reasonsIn(sidecar: Caller, request = {}): Promise<Messages["JournalHole"]["reason"][]> {
  return (await readJournal(sidecar, request)).holes.map(({ reason }) => reason);
}

/** Waits until the setting is in the store, and returns the time from which the journal has no hole. */
export async function published(sidecar: Caller, namespace = "default"): Promise<number> {
  const end = async () =>
    (await readJournal(sidecar, { namespace })).holes.map(({ to }) => Date.parse(to ?? "")).at(-1);
  await expect.poll(end, POLL).toBeGreaterThan(0);
  return (await end()) ?? 0;
}

/** Waits until the journal covers the present, and returns that time. */
export async function started(sidecar: Caller, namespace = "default"): Promise<number> {
  const from = await published(sidecar, namespace);
  await expect.poll(Date.now, POLL).toBeGreaterThan(from);
  return Date.now();
}

/** Runs one effect, and returns its token. */
export async function pay({ call }: Pick<Sidecar, "call">, key: string, { namespace = "default" } = {}) {
  const address = { namespace, key };
  const { attempt } = await call("IdempotencyService/Begin", { address, attemptId: `${key} ${Date.now()}` });
  const fencingToken = attempt?.fencingToken ?? "";
  await call("IdempotencyService/Complete", { address, fencingToken, kind: "SUCCEEDED", result: { body: "paid" } });
  return fencingToken;
}

/** True if a hole with this reason contains the time. */
export function covers(holes: readonly Messages["JournalHole"][], reason: string, time: number): boolean {
  const end = (text: string | undefined) => (text === undefined ? Infinity : Date.parse(text));
  return holes.some(
    (hole) => hole.reason === reason && Date.parse(hole.from ?? "1970") <= time && time <= end(hole.to),
  );
}
