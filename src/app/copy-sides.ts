/** Opens the stores and files that commands work on. It is apart from `stores.ts`, so that no sidecar bundles it. */
import { resolve } from "node:path";
import type { Clock } from "../base/clock.ts";
import { describeStore, type StoreKind, type StoreSetting } from "../config/store-setting.ts";
import type { CopySource, CopyTarget, MergeTarget } from "../store/copy/port.ts";
import type { RedisPlace } from "../store/redis/copy/side.ts";
import { type PostgresSettings, postgresLogin } from "./stores.ts";

/** One side of a copy. */
export type Side = StoreSetting | { readonly kind: "file"; readonly path: string };

export interface SideDeps extends Omit<RedisPlace, "name" | "shards" | "setting"> {
  readonly postgres: PostgresSettings;
  readonly strict: boolean | undefined;
  readonly clock: Clock;
}

interface Row<Setting> {
  nameOf(store: Setting): string;
  openSource(store: Setting, deps: SideDeps, isBackup: boolean): Promise<CopySource>;
  openTarget(store: Setting, deps: SideDeps): Promise<CopyTarget>;
  openMergeTarget(store: Setting, deps: SideDeps): Promise<MergeTarget>;
}

const SIDES: { readonly [Kind in StoreKind]: Row<StoreSetting & { readonly kind: Kind }> } = {
  embedded: {
    nameOf: ({ directory }) => `embedded:${resolve(directory)}`,
    async openSource({ directory }, deps) {
      const { openEmbeddedSource } = await import("../store/embedded/copy/source.ts");
      return openEmbeddedSource({ ...deps, directory: resolve(directory) });
    },
    async openTarget({ directory }, deps) {
      const { EmbeddedTarget } = await import("../store/embedded/copy/target.ts");
      return new EmbeddedTarget({ ...deps, directory: resolve(directory) });
    },
    async openMergeTarget({ directory }, deps) {
      const { openEmbeddedMergeTarget } = await import("../store/embedded/copy/open-merge.ts");
      return openEmbeddedMergeTarget({ ...deps, directory: resolve(directory) });
    },
  },
  postgres: {
    nameOf: describeStore,
    async openSource({ url }, deps) {
      const { openPostgresSource } = await import("../store/postgres/copy/source.ts");
      return openPostgresSource(postgresLogin(url, deps.postgres));
    },
    async openTarget({ url }, deps) {
      const { PostgresTarget } = await import("../store/postgres/copy/target.ts");
      return new PostgresTarget(postgresLogin(url, deps.postgres), deps.strict);
    },
    async openMergeTarget({ url }, deps) {
      const { openPostgresMergeTarget } = await import("../store/postgres/copy/merge.ts");
      return openPostgresMergeTarget(postgresLogin(url, deps.postgres));
    },
  },
  redis: {
    nameOf: (store) => (store.shards.length === 1 ? describeStore(store).replace(/^main=/, "") : describeStore(store)),
    async openSource(store, deps, isBackup) {
      const { openRedisSource } = await import("../store/redis/copy/source.ts");
      return openRedisSource({ ...deps, name: nameOf(store), shards: store.shards, setting: "<from>" }, isBackup);
    },
    async openTarget(store, deps) {
      const { openRedisTarget } = await import("../store/redis/copy/target.ts");
      return openRedisTarget({ ...deps, name: nameOf(store), shards: store.shards, setting: "<to>" });
    },
    async openMergeTarget(store, deps) {
      const { openRedisMergeTarget } = await import("../store/redis/copy/merge.ts");
      return openRedisMergeTarget({ ...deps, name: nameOf(store), shards: store.shards, setting: "<to>" });
    },
  },
};

const rowOf = ({ kind }: StoreSetting): Row<StoreSetting> => SIDES[kind];

/** The side's address without credentials, as it could be typed again. */
export function nameOf(side: Side): string {
  return side.kind === "file" ? `file:${resolve(side.path)}` : rowOf(side).nameOf(side);
}

/** @param isBackup true if the source is only read @throws {CopyError} */
export async function openSource(side: Side, deps: SideDeps, isBackup: boolean): Promise<CopySource> {
  if (side.kind !== "file") return rowOf(side).openSource(side, deps, isBackup);
  const { openBackup } = await import("../store/copy/backup/source.ts");
  return openBackup(resolve(side.path), deps.clock);
}

/** @throws {CopyError} */
export async function openTarget(side: StoreSetting, deps: SideDeps): Promise<CopyTarget> {
  return rowOf(side).openTarget(side, deps);
}

/** @throws {CopyError} */
export async function openMergeTarget(side: StoreSetting, deps: SideDeps): Promise<MergeTarget> {
  return rowOf(side).openMergeTarget(side, deps);
}

/** The SQL that creates the PostgreSQL store. With a role, it also grants what a sidecar needs. */
export async function postgresSchema(role: string | undefined): Promise<string> {
  return (await import("../store/postgres/schema.ts")).schemaScript(role);
}
