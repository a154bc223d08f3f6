/** The periodic work for one namespace: trimming delivered events, updating the gauges, and the recheck. */
import { sleep } from "../../base/wait.ts";
import type { SourceStatus } from "../../store/inbox-port.ts";
import { recheck } from "./recheck.ts";
import type { DispatchContext, Route } from "./request.ts";

const ROUND_MS = 1000;
const ROUNDS_PER_RECHECK = 5;

/** Runs until `signal` is aborted. Never rejects. All routes must be of one namespace. */
export async function keepUp(
  context: DispatchContext,
  namespace: string,
  routes: readonly Route[],
  signal: AbortSignal,
): Promise<void> {
  const { inbox, warn } = context;
  const retention = new Map(routes.map(({ source }) => [source.source, source.limits]));
  const cursors = new Map<string, string>();
  for (let round = 0; !signal.aborted; round++) {
    try {
      const statuses = await inbox.sources(namespace);
      for (const route of routes) {
        if (signal.aborted) return;
        const status = statuses.find(({ source }) => source === route.queue.source);
        const entries = updateGauges(context, route, status);
        for (const set of round % ROUNDS_PER_RECHECK === 0 ? (["parked", "dead"] as const) : []) {
          const key = `${set} ${route.queue.target} ${route.queue.source}`;
          const page = { set, size: entries[set], cursor: cursors.get(key) ?? "" };
          cursors.set(key, page.size === 0 ? "" : await recheck(context, route, page));
        }
      }
      while (!signal.aborted && (await inbox.trim(namespace, retention)).more);
    } catch (error) {
      warn("upkeep", { namespace, err: error }, "cannot trim or recheck the inbox");
    }
    await sleep(ROUND_MS, signal);
  }
}

function updateGauges(
  { deps }: DispatchContext,
  { queue: { source, target }, source: { limits } }: Route,
  status: SourceStatus | undefined,
): { readonly parked: number; readonly dead: number } {
  const { backlogBytes = 0, backlogEntries = 0, keptBytes = 0, queues = [] } = status ?? {};
  const metrics = deps.inboxCounters.source(source);
  metrics.bytes = { backlog: backlogBytes, kept: keptBytes };
  metrics.fill = Math.max(backlogBytes / limits.backlogBytes, backlogEntries / limits.backlogEntries);
  const { waiting = 0, parked = 0, dead = 0, lagMs = 0 } = queues.find((one) => one.target === target) ?? {};
  const queue = metrics.queue(target);
  queue.entries = { waiting, parked, dead };
  queue.lagMs = lagMs;
  return queue.entries;
}
