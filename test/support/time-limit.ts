import type { Vitest } from "vitest/node";
import { liveProcesses, type ProcessStatus, sendSignal, statusOf } from "../../src/base/process-table.ts";

/** How long cancelled files have for their cleanup before their workers are killed. */
const CLEANUP_MS = Number(process.env.TEST_CLEANUP_MS ?? 60_000);

function descendants(): ProcessStatus[] {
  const all = liveProcesses() ?? [];
  const found = all.filter(({ parent }) => parent === process.pid);
  // The loop also visits the children that it adds.
  for (const { pid } of found) found.push(...all.filter(({ parent }) => parent === pid));
  return found;
}

function kill(processes: readonly ProcessStatus[]): void {
  for (const { pid, startedAt } of processes) if (statusOf(pid)?.startedAt === startedAt) sendSignal(pid, "SIGKILL");
}

/** Cancels the run, so that Vitest still reports the failures so far, and kills every process that its tests leave. */
export function endRun(vitest: Vitest): void {
  // A server whose worker has exited is no longer a descendant.
  const started = descendants();
  const killAll = () => kill([...started, ...descendants()]);
  process.once("exit", killAll);
  setTimeout(killAll, CLEANUP_MS).unref();
  void vitest.cancelCurrentRun("test-failure");
}
