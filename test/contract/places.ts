/** The kinds of store that a release is recorded on. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import type { Safety } from "../../src/config/safety.ts";
import type { RecordAddress } from "../../src/domain/address.ts";
import { schemaScript } from "../../src/store/postgres/schema.ts";
import { PostgresServer, ROLE } from "../support/postgres-server.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import type { Build, Serving } from "./builds.ts";
import { readRecording, writeRecording } from "./recording.ts";
import { dumpOf, fill } from "./redis-dump.ts";

/** LevelDB's log and lock files, which hold no data. */
const NO_DATA = /^(LOG|LOG\.old|LOCK)$/;

const POSTGRES_DUMP = "postgres.sql.gz";

/** A new, empty store. */
export interface Place {
  /** As in `ONCEWARD_STORE`. */
  readonly url: string;
  /** Only a single Redis uses `safety`. */
  serve(build: Build, fromUs: number, safety?: Partial<Safety>): Promise<Serving>;
  /** Lets a copy write to a store that no sidecar has used. */
  prepare?(): Promise<unknown>;
  /** Writes a compact tombstone that is due. Redis has written it with the record. */
  compact?(build: Build, nowUs: number, address: RecordAddress): Promise<void>;
  /** Writes the store's contents at that time to a release's folder. */
  save(folder: string, nowUs: number): Promise<void>;
  /** Fills the store from a release's folder. */
  load(folder: string): Promise<void>;
  remove(): Promise<void>;
}

function dumpedTo(name: string, server: RedisServer): Pick<Place, "save" | "load"> {
  return {
    save: async (folder, nowUs) => writeRecording(folder, name, await dumpOf(server, nowUs)),
    load: (folder) => fill(server, readRecording(folder, name)),
  };
}

export const PLACES = {
  async embedded(): Promise<Place> {
    const { path, remove } = freshFolder();
    const filter = (file: string) => !NO_DATA.test(basename(file));
    return {
      url: `embedded:${path}`,
      serve: (build, fromUs) => build.embedded(path, fromUs),
      compact: (build, nowUs, address) => build.compact(path, nowUs, address),
      save: async (folder) => cpSync(path, join(folder, "embedded"), { recursive: true, filter }),
      load: async (folder) => cpSync(join(folder, "embedded"), path, { recursive: true }),
      remove: async () => remove(),
    };
  },
  async redis(): Promise<Place> {
    const server = await RedisServer.start();
    return {
      url: server.url(),
      serve: (build, fromUs, safety) => build.redis(server, fromUs, safety),
      ...dumpedTo("redis", server),
      remove: () => server.remove(),
    };
  },
  /** One master has all lanes: their keys are the same with any number of masters. */
  async cluster(): Promise<Place> {
    const cluster = await RedisCluster.start({ masters: 1 });
    return {
      url: cluster.url(),
      serve: (build, fromUs) => build.cluster(cluster, fromUs),
      ...dumpedTo("cluster", await cluster.masterOf(0)),
      remove: () => cluster.remove(),
    };
  },
  /** The dump has the release's own tables and functions. */
  async postgres(): Promise<Place> {
    const server = await PostgresServer.start({ settings: ["fsync = off"] });
    return {
      url: server.url(),
      serve: (build, fromUs) => build.postgres(server, fromUs),
      prepare: () => server.sql(schemaScript(ROLE)),
      async save(folder) {
        await server.client("pg_dump", "--schema=onceward", "--file=dump.sql", "postgres");
        const sql = readFileSync(join(server.folder, "dump.sql"), "utf8");
        // Older versions of psql do not know these two commands.
        writeFileSync(join(folder, POSTGRES_DUMP), gzipSync(sql.replace(/^\\(un)?restrict .*$/gm, "")));
      },
      async load(folder) {
        const file = server.file("dump.sql", gunzipSync(readFileSync(join(folder, POSTGRES_DUMP))));
        await server.client("psql", "--set=ON_ERROR_STOP=1", `--file=${file}`, "postgres");
        // Without this, the store would notice the restore and report a loss.
        await server.sql("UPDATE onceward.run SET xid = pg_current_xact_id()::xid");
      },
      remove: () => server.remove(),
    };
  },
};
export type PlaceName = keyof typeof PLACES;
