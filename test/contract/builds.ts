/** Builds of onceward, this one or a released one, each serving a store by its own code, under the test's clock. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Redis } from "ioredis";
import { type EpochUs, epochMs, epochUs } from "../../src/base/units.ts";
import type { Safety } from "../../src/config/safety.ts";
import type { Settings } from "../../src/config/settings.ts";
import type { RecordAddress } from "../../src/domain/address.ts";
import { locationOf } from "../../src/domain/address.ts";
import type { Database } from "../../src/store/embedded/leveldb/database.ts";
import { lookUp } from "../../src/store/embedded/lookup.ts";
import type { EmbeddedOptions } from "../../src/store/embedded/open.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { SIDECAR_INDEX_COUNT } from "../../src/store/redis/scripts/keys.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { LANE_CLOCK_SNIPPET } from "../support/cluster-harness.ts";
import { DAY } from "../support/commands.ts";
import { eventually } from "../support/eventually.ts";
import type { Client } from "../support/grpc.ts";
import { TEST_CLOCK_SQL } from "../support/postgres-harness.ts";
import { type PostgresServer, ROLE } from "../support/postgres-server.ts";
import type { RedisCluster } from "../support/redis-cluster.ts";
import { CLOCK_KEY, CLOCK_SNIPPET } from "../support/redis-harness.ts";
import type { RedisServer } from "../support/redis-server.ts";

/** A sidecar of a build. */
export interface Serving {
  readonly client: Client;
  readonly store: IdempotencyStore;
  /** Imports a module of the build, by its path in the repository. */
  from<Module>(path: string): Promise<Module>;
  /** Moves the store's clock forward by so many ms. */
  pass(ms: number): Promise<void>;
  nowUs(): number;
  stop(): Promise<void>;
}

/** Payloads are known by their HMAC under this secret. */
const SECRETS = { ONCEWARD_FINGERPRINT_SECRETS: `first=${Buffer.alloc(32, 1).toString("base64")}` };

/** Sidecars that were opened on a Redis: each gets a seat of its own there, the first ones first. */
let seats = 0;

export type Build = Awaited<ReturnType<typeof buildIn>>;

/** The two settings of a sidecar that encrypts. */
export type Encryption = Pick<Settings, "encryption_keys" | "encryption_key_id">;

async function encrypting({ from }: Pick<Serving, "from">, store: IdempotencyStore, encryption: Encryption) {
  const { readKeyFile, encryptedStore } = {
    ...(await from<typeof import("../../src/config/encryption/key-file.ts")>("src/config/encryption/key-file.ts")),
    ...(await from<typeof import("../../src/store/encryption/store.ts")>("src/store/encryption/store.ts")),
  };
  const keys = readKeyFile(encryption);
  if (keys === undefined) throw new Error("the path of the key file is empty");
  return encryptedStore(store, keys, epochMs(0));
}

/** The build whose sources and tests are in that folder. With `encryption`, it serves only stores of format 3. */
export async function buildIn(folder: string, encryption?: Encryption) {
  const from = <Module>(path: string): Promise<Module> => import(pathToFileURL(join(folder, path)).href);
  const { serveStore } = await from<typeof import("../support/sidecar.ts")>("test/support/sidecar.ts");
  const { openEmbedded } = await from<typeof import("../support/embedded-harness.ts")>(
    "test/support/embedded-harness.ts",
  );
  const { storeOptions } = await from<typeof import("../support/redis-harness.ts")>("test/support/redis-harness.ts");
  const { openRedisStore } = await from<typeof import("../../src/store/redis/open.ts")>("src/store/redis/open.ts");

  const formats = encryption && ({ format: 3, formatRange: { min: 3, max: 3 } } as const);

  /** Opens an embedded store without the build's harness, which cannot open format 3. */
  async function openDirectory(directory: string, fromUs: number, more: Partial<EmbeddedOptions> = {}) {
    const { openEmbeddedStore } =
      await from<typeof import("../../src/store/embedded/open.ts")>("src/store/embedded/open.ts");
    let nowUs = fromUs;
    const clock = { now: () => epochMs(Math.floor(nowUs / 1000)), nowUs: () => epochUs(nowUs) };
    const store = await openEmbeddedStore({
      directory,
      clock,
      logger: silentLogger,
      sweepEveryMs: DAY,
      ...formats,
      ...more,
    });
    const advance = async (ms: number) => {
      nowUs += ms * 1000;
    };
    return { store, advance, nowUs: clock.nowUs, close: () => store.close() };
  }

  async function serve(plain: IdempotencyStore, clock: Pick<Serving, "pass" | "nowUs">, close: () => Promise<void>) {
    const store = encryption ? await encrypting({ from }, plain, encryption) : plain;
    const served = await serveStore(store, { env: SECRETS });
    const stop = async () => {
      await served.stop();
      await close();
    };
    return { ...clock, client: served.client, store, from, stop };
  }

  return {
    from,
    /** Serves the embedded store of a directory, its clock first at `fromUs`. */
    async embedded(directory: string, fromUs: number): Promise<Serving> {
      const {
        store,
        advance: pass,
        nowUs,
        close,
      } = await (encryption ? openDirectory(directory, fromUs) : openEmbedded({ directory, fromUs }));
      return serve(store, { pass, nowUs }, close);
    },
    /** Runs an embedded store's sweep until it has rewritten this record as a compact tombstone. */
    async compact(directory: string, fromUs: number, address: RecordAddress): Promise<void> {
      const { openDatabase } = await from<typeof import("../../src/store/embedded/leveldb/database.ts")>(
        "src/store/embedded/leveldb/database.ts",
      );
      let database: Database | undefined;
      const { close } = await openDirectory(directory, fromUs, {
        sweepEveryMs: 100,
        async openDatabase(path, options) {
          database = await openDatabase(path, options);
          return database;
        },
      });
      const sweepsAt = () => database && lookUp(database, locationOf(address).id)?.second;
      const before = sweepsAt();
      await eventually(async () => sweepsAt() !== before).finally(close);
    },
    /** Serves the store of one Redis, whose clock is set to `fromUs`. */
    async redis(server: RedisServer, fromUs: number, safety: Partial<Safety> = {}): Promise<Serving> {
      let nowUs = fromUs;
      const pass = (ms: number) => {
        nowUs += ms * 1000;
        return setClock(server, nowUs);
      };
      await pass(0);
      const seat = seats++;
      const options = { clockSnippet: CLOCK_SNIPPET, random: () => seat / SIDECAR_INDEX_COUNT, ...formats };
      const store = await openRedisStore(
        storeOptions([{ name: "main", url: server.url() }], { ...options, ...safety }),
      );
      return serve(store, { pass, nowUs: () => nowUs }, () => store.close());
    },
    /** Serves the store of a Redis Cluster, whose clock is set to `fromUs`. */
    async cluster(cluster: RedisCluster, fromUs: number): Promise<Serving> {
      const { clusterShards, lanePlaces } = await from<typeof import("../support/cluster-harness.ts")>(
        "test/support/cluster-harness.ts",
      );
      const places = await lanePlaces(cluster);
      let nowUs = fromUs;
      const pass = async (ms: number) => {
        nowUs += ms * 1000;
        await Promise.all(places.map(({ client, keys }) => client.set(keys.fixed(CLOCK_KEY), String(nowUs))));
      };
      await pass(0);
      const options = { clockSnippet: LANE_CLOCK_SNIPPET, random: () => 0, ...formats };
      const store = await openRedisStore(storeOptions(clusterShards(cluster.url()), options));
      return serve(store, { pass, nowUs: () => nowUs }, () => store.close());
    },
    /** Serves the store of a PostgreSQL server, whose clock is set to `fromUs`. */
    async postgres(server: PostgresServer, fromUs: number): Promise<Serving> {
      const { openPostgresAt, schemaScript, DatabaseClock } = {
        ...(await from<typeof import("../support/postgres-harness.ts")>("test/support/postgres-harness.ts")),
        ...(await from<typeof import("../../src/store/postgres/schema.ts")>("src/store/postgres/schema.ts")),
        ...(await from<typeof import("../../src/store/postgres/clock.ts")>("src/store/postgres/clock.ts")),
      };
      const schemas = await server.sql("SELECT FROM pg_namespace WHERE nspname = 'onceward'");
      if (schemas.length === 0) await server.sql(schemaScript(ROLE));
      const clocks = await server.sql("SELECT WHERE to_regclass('onceward.clock') IS NOT NULL");
      if (clocks.length === 0) await server.sql(TEST_CLOCK_SQL);
      let nowUs = fromUs;
      const pass = async (ms: number) => {
        nowUs += ms * 1000;
        await server.sql(`SELECT setval('onceward.clock', ${nowUs})`);
      };
      await pass(0);
      const time = new (class extends DatabaseClock {
        override nowUs = (): EpochUs => epochUs(nowUs);
      })();
      const store = await openPostgresAt(server.url(), {
        time,
        periods: { sweepMs: 100, duplicatesMs: 10 },
        ...formats,
      });
      return serve(store, { pass, nowUs: () => nowUs }, () => store.close());
    },
  };
}

async function setClock({ socket }: RedisServer, us: number): Promise<void> {
  const redis = new Redis({ path: socket });
  await redis.set(CLOCK_KEY, String(us));
  redis.disconnect();
}
