import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { IDLE_AFTER_MS, residentMb } from "../process/memory.ts";
import { pairedRatios, type Spread, spread } from "../statistics.ts";
import type { SuiteDeps } from "../suite.ts";
import { ensureRedis, startRedis, startSidecar } from "../support/servers.ts";
import { decimals, ratio, table } from "../table.ts";
import { type Programs, SIDES, type Side } from "./compare.ts";

const FIGURES = { readyMs: "start to ready, ms", idleMb: "idle memory, MB" } as const;
const STORES = ["embedded", "redis"] as const;

interface Start extends Record<keyof typeof FIGURES, number> {
  readonly store: (typeof STORES)[number];
  readonly side: Side;
}

/** One figure of two builds on one store. Ratios are paired by round. */
interface StartComparison {
  readonly figure: string;
  readonly store: string;
  readonly own: number;
  readonly other: number;
  readonly builds: Spread;
  readonly copies: Spread;
}

/** Compares startup time and idle memory, without V8 flags on the command line. */
export async function compareStarts(programs: Programs, rounds: number, deps: SuiteDeps): Promise<StartComparison[]> {
  ensureRedis();
  const redis = await startRedis(deps.workspace, "redis");
  const starts: Start[] = [];
  for (let round = 0; round <= rounds; round++) {
    deps.progress.show(`start ${round} of ${rounds}`);
    const measured = await startEach(programs, { socket: redis.address, round }, deps);
    // The first round creates the stores and fills the disk cache.
    if (round > 0) starts.push(...measured);
  }
  return (["readyMs", "idleMb"] as const).flatMap((figure) =>
    STORES.map((store) => {
      const of = (side: Side) =>
        starts.filter((one) => one.store === store && one.side === side).map((one) => one[figure]);
      return {
        figure: FIGURES[figure],
        store,
        own: spread(of("this")).median,
        other: spread(of("other")).median,
        builds: spread(pairedRatios(of("this"), of("other"))),
        copies: spread(pairedRatios(of("copy"), of("other"))),
      };
    }),
  );
}

/** Starts the sidecars one at a time, in an order that rotates with the round. */
async function startEach(
  programs: Programs,
  { socket, round }: { readonly socket: string; readonly round: number },
  { workspace, signal }: SuiteDeps,
): Promise<Start[]> {
  const first = round % SIDES.length;
  const running = [];
  for (const store of STORES) {
    for (const side of [...SIDES.slice(first), ...SIDES.slice(0, first)]) {
      const urls = {
        embedded: `embedded:${join(workspace.directory, side)}`,
        redis: `redis+unix://${socket}?db=${SIDES.indexOf(side)}`,
      };
      const from = performance.now();
      const sidecar = await startSidecar(workspace, side, { store: urls[store], program: programs[side], flags: [] });
      const readyMs = performance.now() - from;
      const idleMb = pause(IDLE_AFTER_MS).then(() => residentMb(sidecar.pid));
      running.push({ store, side, readyMs, idleMb, end: sidecar.end });
      signal.throwIfAborted();
    }
  }
  return Promise.all(
    running.map(async ({ end, idleMb, ...start }) => ({ ...start, idleMb: await idleMb.finally(end) })),
  );
}

export function startsTable(all: readonly StartComparison[]): string {
  const rows = all.map(({ figure, store, own, other, builds, copies }) => [
    figure,
    store,
    decimals(own, 0),
    decimals(other, 0),
    ratio(builds),
    ratio(copies),
  ]);
  return table(["", "store", "this build", "other", "this build / other (quartiles)", "other / its copy"], rows, 2);
}
