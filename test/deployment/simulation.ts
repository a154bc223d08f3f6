/** A fleet on one in-memory index, under fake timers. */
import { afterEach, beforeEach, vi } from "vitest";
import type { Environment } from "../../src/config/load.ts";
import { SIDECAR_INDEX } from "../../src/store/indexes/port.ts";
import { ReferenceIndexes } from "../support/reference-indexes.ts";
import { joinFleet } from "./fleet.ts";

export const MINUTE = 60_000;
export const SHORT = { ONCEWARD_TOMBSTONE_RETENTION: "2d" };
export const named = (name: string) => ({ ONCEWARD_DEPLOYMENT: name });
export const nodes = (...hosts: string[]) => ({ ONCEWARD_LEASE_NODES: hosts.map((host) => `redis://${host}`).join() });

export let indexes: ReferenceIndexes;

/** Gives each test of the calling file a new index. */
export function simulateFleet(): void {
  beforeEach(() => {
    vi.useFakeTimers();
    indexes = new ReferenceIndexes(() => 0);
  });
  afterEach(() => void vi.clearAllTimers().useRealTimers());
}

export const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
export const rows = () => indexes.read(SIDECAR_INDEX, 0, { limit: 10_000 });

export async function serving(environment: Environment = {}, namespace = "default", version?: string) {
  const sidecar = await joinFleet(indexes, environment, version);
  sidecar.begin(namespace);
  await pass(1000);
  return sidecar;
}
