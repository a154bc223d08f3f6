/** The kinds of store that a release is recorded on. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { RecordAddress } from "../../src/domain/address.ts";
import type { StoreFormat } from "../../src/domain/store-format.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import type { Build, Serving } from "./builds.ts";
import { dumpOf, fill } from "./redis-dump.ts";

/** LevelDB's log and lock files, which hold no data. */
const NO_DATA = /^(LOG|LOG\.old|LOCK)$/;

/** A new, empty store. */
export interface Place {
  /** As in `ONCEWARD_STORE`. */
  readonly url: string;
  serve(build: Build, fromUs: number, format?: StoreFormat): Promise<Serving>;
  /** Writes a compact tombstone that is due. Redis has written it with the record. */
  compact?(build: Build, nowUs: number, address: RecordAddress): Promise<void>;
  /** Writes the store's contents at that time to a release's folder. */
  save(folder: string, nowUs: number): Promise<void>;
  /** Fills the store from a release's folder. */
  load(folder: string): Promise<void>;
  remove(): Promise<void>;
}

function dumpedTo(file: string, server: RedisServer): Pick<Place, "save" | "load"> {
  return {
    save: async (folder, nowUs) => writeFileSync(join(folder, file), JSON.stringify(await dumpOf(server, nowUs))),
    load: (folder) => fill(server, JSON.parse(readFileSync(join(folder, file), "utf8"))),
  };
}

export const PLACES = {
  async embedded(): Promise<Place> {
    const { path, remove } = freshFolder();
    const filter = (file: string) => !NO_DATA.test(basename(file));
    return {
      url: `embedded:${path}`,
      serve: (build, fromUs, format) => build.embedded(path, fromUs, format),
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
      serve: (build, fromUs, format) => build.redis(server, fromUs, format),
      ...dumpedTo("redis.json", server),
      remove: () => server.remove(),
    };
  },
  /** One master has all lanes: their keys are the same with any number of masters. */
  async cluster(): Promise<Place> {
    const cluster = await RedisCluster.start({ masters: 1 });
    return {
      url: cluster.url(),
      serve: (build, fromUs) => build.cluster(cluster, fromUs),
      ...dumpedTo("cluster.json", await cluster.masterOf(0)),
      remove: () => cluster.remove(),
    };
  },
};
export type PlaceName = keyof typeof PLACES;
