/** Stores as a sidecar opens them with and without the encryption settings. No payload is encrypted here. */

import { onTestFinished } from "vitest";
import { openStore } from "../../../src/app/stores.ts";
import { loadSettings } from "../../../src/config/load.ts";
import { parseYaml } from "../../../src/config/yaml.ts";
import { canServe } from "../../../src/service/readiness.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { onceward } from "../../cli/process.ts";
import { embedded, redis } from "../../copy/lab.ts";
import { untilReady } from "../../support/ready.ts";
import { RedisCluster } from "../../support/redis-cluster.ts";
import { LONG_TIMEOUTS, serveStore } from "../../support/sidecar.ts";
import { owned, server } from "../postgres/lab.ts";

/** Only the wrapper above the store reads the key file. */
const KEYS = {
  none: {},
  file: { encryption_keys: "keys" },
  id: { encryption_keys: "keys", encryption_key_id: "0123abcd" },
};

/** A store rejects its format at the start only if the server responds in this time, ms. */
const FIRST_CHECK_MS = 60_000;

export async function open(url: string, keys: keyof typeof KEYS, env = {}): Promise<IdempotencyStore> {
  const { settings } = loadSettings({ ONCEWARD_STORE: url, ...LONG_TIMEOUTS, ...env }, parseYaml);
  const store = await openStore({ ...settings, ...KEYS[keys] }, silentLogger, FIRST_CHECK_MS);
  onTestFinished(() => store.close());
  return store;
}

export async function ready(...given: Parameters<typeof open>): Promise<IdempotencyStore> {
  const store = await open(...given);
  await untilReady(store);
  return store;
}

export const isReadyWithFailOpen = (store: IdempotencyStore) => canServe(store.status(), { fail_open: true });

/** Runs `onceward` against a sidecar in this process. */
export async function commandLine(store: IdempotencyStore) {
  const served = await serveStore(store);
  onTestFinished(() => served.stop());
  return (...args: string[]) => onceward(args, { env: { ONCEWARD_ADDRESS: served.address } });
}

/** Each returns the URL of an empty store. */
export const STORES = {
  embedded: async () => embedded(),
  redis: async () => (await redis()).url(),
  shards: async () => {
    const one = await redis();
    return `a=${one.url(0)},b=${one.url(1)}`;
  },
  cluster: async () => owned(await RedisCluster.start({ masters: 1 })).url(),
  postgres: async () => {
    const one = await server({ settings: ["fsync = off"] });
    return one.url(await one.newDatabase());
  },
};
