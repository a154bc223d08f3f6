/** Opens the two sides of a copy, and runs the command. */
import { resolve } from "node:path";
import { type Clock, monotonicMs } from "../base/clock.ts";
import { sleep } from "../base/wait.ts";
import { describeStore, type StoreSetting } from "../config/store-setting.ts";
import { openBackup } from "../store/copy/backup/source.ts";
import { CopyInterrupted, type CopySource, type CopyTarget } from "../store/copy/port.ts";
import { diskFailure } from "../store/embedded/copy/open.ts";
import { openEmbeddedSource } from "../store/embedded/copy/source.ts";
import { EmbeddedTarget } from "../store/embedded/copy/target.ts";
import type { RedisPlace } from "../store/redis/copy/side.ts";
import { openRedisSource } from "../store/redis/copy/source.ts";
import { openRedisTarget } from "../store/redis/copy/target.ts";

/** An interrupted copy is retried for this long, which outlasts a failover, ms. */
const RETRY_FOR_MS = 60_000;
const RETRY_AFTER_MS = 500;

export type Side = StoreSetting | { readonly kind: "file"; readonly path: string };

export interface SideDeps extends Omit<RedisPlace, "name" | "shards" | "setting"> {
  readonly strict: boolean;
  readonly clock: Clock;
}

/** The side's address without credentials, as it could be typed again. */
export function nameOf(side: Side): string {
  if (side.kind === "file") return `file:${resolve(side.path)}`;
  if (side.kind === "embedded") return `embedded:${resolve(side.directory)}`;
  return side.shards.length === 1 ? describeStore(side).replace(/^main=/, "") : describeStore(side);
}

/** @param isBackup true if the source is only read @throws {CopyError} */
export function openSource(side: Side, deps: SideDeps, isBackup: boolean): Promise<CopySource> {
  if (side.kind === "file") return openBackup(resolve(side.path), deps.clock);
  if (side.kind === "embedded") return openEmbeddedSource({ ...deps, directory: resolve(side.directory) });
  return openRedisSource({ ...deps, name: nameOf(side), shards: side.shards, setting: "<from>" }, isBackup);
}

/** @throws {CopyError} */
export async function openTarget(side: StoreSetting, deps: SideDeps): Promise<CopyTarget> {
  if (side.kind === "embedded") return new EmbeddedTarget({ ...deps, directory: resolve(side.directory) });
  return openRedisTarget({ ...deps, name: nameOf(side), shards: side.shards, setting: "<to>" });
}

/**
 * Runs `attempt` again with new connections after a server was lost. Until it first calls `onProgress`, nothing is
 * retried, so that a wrong address fails at once.
 */
export async function withRetries<Result>(
  attempt: (onProgress: () => void) => Promise<Result>,
  onRetry: (reason: string) => void,
): Promise<Result> {
  let [hasConnected, progressAt, giveUpAt] = [false, 0, 0];
  const onProgress = () => {
    hasConnected = true;
    progressAt = monotonicMs();
  };
  for (let reported = ""; ; await sleep(RETRY_AFTER_MS)) {
    const startedAt = monotonicMs();
    try {
      return await attempt(onProgress);
    } catch (error) {
      if (!(error instanceof CopyInterrupted) || !hasConnected) throw diskFailure(error) ?? error;
      // An attempt that worked for a long time was stopped by a new failure.
      if (giveUpAt === 0 || progressAt - startedAt > RETRY_FOR_MS) giveUpAt = monotonicMs() + RETRY_FOR_MS;
      if (monotonicMs() > giveUpAt) throw error;
      if (error.message !== reported) onRetry(error.message);
      reported = error.message;
    }
  }
}
