/** Runs `onceward copy` in one of its modes, and prints the result. */
import { resolve } from "node:path";
import { nameOf, openMergeTarget, openSource, openTarget, type Side, type SideDeps } from "../../app/copy-sides.ts";
import { redisFiles } from "../../app/stores.ts";
import { invariant } from "../../base/assert.ts";
import { monotonicMs, systemClock } from "../../base/clock.ts";
import { systemRandom } from "../../base/random.ts";
import { flushStderr } from "../../base/stderr.ts";
import { durationMs, longestOf } from "../../base/units.ts";
import { keepsUnresolved, type Settings } from "../../config/settings.ts";
import type { StoreSetting } from "../../config/store-setting.ts";
import { checkBackupPath, writeBackup } from "../../store/copy/backup/write.ts";
import { checkBeforePause, checkTarget, estimate } from "../../store/copy/check.ts";
import { abortCopy, type CopyOptions, copyStore, fullSourceNotice } from "../../store/copy/copy.ts";
import { noCounts } from "../../store/copy/items.ts";
import { type MergeOptions, mergeStore } from "../../store/copy/merge/merge.ts";
import { planCopy, requireCurrent, requireSlots } from "../../store/copy/plan.ts";
import { CopyError, CopyInterrupted, type CopySource, CopyTakenOver, type MergeTarget } from "../../store/copy/port.ts";
import { withRetries } from "../../store/copy/retry.ts";
import { secretsFrom } from "../../store/redis-client/files.ts";
import { silentLogger } from "../../telemetry/logger.ts";
import { printError } from "../exit.ts";
import { printable } from "../format.ts";
import { printAnswer } from "../output.ts";
import { onSignals } from "../process/signals.ts";
import { openProgressLine } from "../progress.ts";
import { backUpSidecar, withSidecarTarget } from "./sidecar.ts";
import { type CopyResult, describeProgress, describeResult } from "./text.ts";

/** A page of data takes longer than a sidecar's call, and no client waits for it. */
const COMMAND_TIMEOUT_MIN = durationMs(10_000);

export interface CopyFlags {
  readonly check?: true;
  readonly finish?: true;
  readonly abort?: true;
  readonly merge?: true;
  readonly pause?: true;
  readonly acceptLostStreams?: true;
  readonly json?: true;
  readonly actor: string;
}

export type CopySide = Side | { readonly kind: "sidecar"; readonly address: string };

export function sideName(side: CopySide): string {
  return side.kind === "sidecar" ? `sidecar:${side.address}` : nameOf(side);
}

interface CopyRequest {
  /** A sidecar only if `to` is a file. */
  readonly from: CopySide;
  /** Undefined only with `--check`, and a sidecar only with `--merge`. */
  readonly to: CopySide | undefined;
  readonly flags: CopyFlags;
  readonly settings: Settings;
}

interface Run {
  readonly source: CopySource;
  readonly deps: SideDeps;
  readonly options: CopyOptions;
}

/** A move whose source has been stopped. */
interface Pause {
  readonly from: Side;
  readonly to: StoreSetting;
  readonly mayReopen: boolean;
}

/** @throws {CopyError} */
export async function runCopy({ from, to, flags, settings }: CopyRequest): Promise<void> {
  const deps = sideDeps(settings);
  const line = openProgressLine();
  const onNotice = (text: string) => {
    line.clear();
    printError(printable(text));
  };
  const added = noCounts();
  let paused: Pause | undefined;
  const signals = new PauseSignals(onNotice);
  const attempt = async (noteProgress: () => void): Promise<CopyResult> => {
    signals.throwIfReceived();
    const options: CopyOptions = {
      finish: flags.finish === true,
      pause: flags.pause === true,
      acceptLostStreams: flags.acceptLostStreams === true,
      expiresHolds: (namespace) => !keepsUnresolved(settings, namespace),
      onNotice,
      onProgress(progress) {
        signals.throwIfReceived();
        noteProgress();
        line.show(() => describeProgress(progress));
      },
    };
    if (to?.kind === "file") checkBackupPath(resolve(to.path));
    if (from.kind === "sidecar") {
      invariant(to?.kind === "file", "a sidecar is only backed up");
      const counts = await backUpSidecar({ ...from, actor: flags.actor }, resolve(to.path), options.onProgress);
      return { outcome: "BACKED_UP", ...counts };
    }
    const isOnlyRead = to === undefined || to.kind === "file" || (flags.merge === true && !flags.finish);
    const source = await openSource(from, deps, isOnlyRead);
    try {
      const run = { source, deps, options };
      const merging = { check: flags.check === true, added };
      if (to?.kind === "sidecar") {
        const side = { ...to, actor: flags.actor };
        return await withSidecarTarget(side, merging.check, (target) => merge(run, target, merging));
      }
      if (to?.kind === "file") requireCurrent(source);
      else if (flags.merge && to !== undefined) return await merge(run, await openMergeTarget(to, deps), merging);
      if (flags.check || to === undefined) return await check(run, to);
      if (to.kind === "file") return await backUp(run, resolve(to.path));
      const onPause = (mayReopen: boolean) => {
        paused = { from, to, mayReopen };
        signals.listen();
      };
      return await (flags.abort ? abort(run, to) : copy({ ...run, options: { ...options, onPause } }, to));
    } finally {
      await source.close();
    }
  };
  const result = await withRetries(attempt, (reason) => onNotice(`${reason}; retrying`))
    .catch(async (error: unknown) => {
      if (paused === undefined) throw error;
      const explained = await endPause(error, paused, deps);
      await signals.exitIfReceived(explained.message);
      throw explained;
    })
    .finally(() => {
      signals.close();
      line.clear();
    });
  const sides = { from: sideName(from), ...(to && { to: sideName(to) }) };
  printAnswer({ ...sides, ...result }, flags, () => describeResult(result, sides));
}

/**
 * Turns a signal in the pause into an error between two steps of the copy, so that no write overtakes the reopening of
 * the source. A second signal ends the process immediately.
 */
class PauseSignals {
  readonly #print: (text: string) => void;
  #received: NodeJS.Signals | undefined;
  #stopListening: (() => void) | undefined;

  constructor(print: (text: string) => void) {
    this.#print = print;
  }

  listen(): void {
    this.#stopListening ??= onSignals((name) => {
      this.#received = name;
      this.close();
      this.#print("ending the pause. After another signal, neither side serves until you run this command again");
    });
  }

  throwIfReceived(): void {
    if (this.#received !== undefined) throw new CopyError(`interrupted by ${this.#received}`);
  }

  /** The process ends by its signal, which a calling shell needs to see. */
  async exitIfReceived(message: string): Promise<void> {
    if (this.#received === undefined) return;
    this.#print(message);
    await flushStderr();
    process.kill(process.pid, this.#received);
  }

  close(): void {
    this.#stopListening?.();
  }
}

/** Reopens the source after an error in the pause, unless the target has opened. The error then says which serves. */
async function endPause(error: unknown, { from, to, mayReopen }: Pause, deps: SideDeps) {
  const explained = (state: string) => {
    const Kind = error instanceof CopyInterrupted ? CopyInterrupted : error instanceof CopyError ? CopyError : Error;
    return new Kind(`${error instanceof Error ? error.message : error}. ${state}`, { cause: error });
  };
  if (error instanceof CopyTakenOver) {
    return explained('Unless another "onceward copy" finishes, neither side serves until you run this command again');
  }
  const closed = explained("Neither side serves until you run this command again");
  if (!mayReopen) return closed;
  try {
    const source = await openSource(from, deps, false);
    await abort({ source, deps }, to).finally(() => source.close());
    return explained("The copy was aborted, and the source serves again");
  } catch {
    return closed;
  }
}

function sideDeps(settings: Settings): SideDeps {
  return {
    commandTimeout: longestOf(settings.redis_command_timeout, COMMAND_TIMEOUT_MIN),
    connectTimeout: settings.redis_connect_timeout,
    addressMap: settings.redis_address_map,
    sentinelUsername: settings.redis_sentinel_username,
    secrets: secretsFrom(redisFiles(settings), silentLogger),
    postgres: { ...settings, postgres_timeout: longestOf(settings.postgres_timeout, COMMAND_TIMEOUT_MIN) },
    strict: settings.strict,
    clock: systemClock,
    random: systemRandom,
  };
}

async function check({ source, deps, options }: Run, to: Side | undefined): Promise<CopyResult> {
  const target = to === undefined || to.kind === "file" ? undefined : await openTarget(to, deps);
  try {
    const plan = target && planCopy(source, target, await target.inspect());
    const startedAt = monotonicMs();
    const survey = await source.survey((seen) => options.onProgress({ step: "survey", seen }));
    const surveyMs = Math.round(monotonicMs() - startedAt);
    if (target !== undefined && plan !== undefined) {
      if (!options.acceptLostStreams) requireSlots(survey, target);
      await checkTarget(source, target, { survey, plan: plan.kind, onNotice: options.onNotice });
      if (plan.kind === "resume") await checkBeforePause(target, survey);
      if (source.isFull) options.onNotice(fullSourceNotice(source));
    }
    const { records, streams, events, bytes, redisBytes, durationMs } = await estimate(source, survey);
    return { outcome: "CHECKED", records, streams, events, bytes, redisBytes, durationMs: surveyMs + durationMs };
  } finally {
    await target?.close();
  }
}

async function backUp({ source, options: { onProgress } }: Run, path: string): Promise<CopyResult> {
  const startedAt = await source.lastWriteAt();
  const survey = await source.survey((seen) => onProgress({ step: "survey", seen }));
  const counts = await writeBackup(source, {
    path,
    startedAt,
    onProgress: (counts) => onProgress({ step: "records", counts, survey }),
  });
  return { outcome: "BACKED_UP", ...counts };
}

async function copy({ source, deps, options }: Run, to: StoreSetting): Promise<CopyResult> {
  const target = await openTarget(to, deps);
  try {
    return await copyStore(source, target, options);
  } finally {
    await target.close();
  }
}

async function merge(
  { source, options }: Run,
  target: MergeTarget,
  more: Pick<MergeOptions, "check" | "added">,
): Promise<CopyResult> {
  try {
    const { read, ...report } = await mergeStore(source, target, { ...options, ...more });
    return { outcome: more.check ? "CHECKED" : "MERGED", ...read, ...report };
  } finally {
    await target.close();
  }
}

async function abort({ source, deps }: Omit<Run, "options">, to: StoreSetting): Promise<CopyResult> {
  const target = await openTarget(to, deps).catch((error: unknown) => {
    if (error instanceof CopyError) return error;
    throw error;
  });
  try {
    return { outcome: (await abortCopy(source, target)) ? "ABORTED" : "NO_COPY" };
  } finally {
    if (!(target instanceof CopyError)) await target.close();
  }
}
