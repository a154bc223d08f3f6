/** Reads the sources of a namespace with their counts, and trims their delivered events. */
import { epochMs } from "../../../base/units.ts";
import { eventIdIn } from "../../../domain/inbox/entry.ts";
import { countedBytes } from "../../../domain/inbox/event.ts";
import { isTrimmable, type TrimRule, trimRule } from "../../inbox/retention.ts";
import { lagOf, queuesInUse } from "../../inbox/status.ts";
import { type Retention, type SourceStatus, TRIM_EVENTS_MAX, type TrimOutcome } from "../../inbox-port.ts";
import type { Argument } from "../../redis-client/encoded.ts";
import { queuesKey, SourceKeys } from "./keys.ts";
import type { InboxShard } from "./shard.ts";

/** One script deletes no more events once it has this many keys, because Redis frees large values slowly. */
const TRIM_KEYS_MAX = 1024;

/** What `status.lua` says under Returns. */
type StatusReply = readonly [now: number, sources: readonly SourceRow[], queues: readonly QueueRow[]];
type SourceRow = readonly [bytes: number, entries: number, kept: number, keepMs: number, keepBytes: number, at: number];
type QueueRow = readonly [
  line: number,
  dead: number,
  parked: number,
  paused: number,
  oldest: Buffer,
  firstDead: Buffer,
];

export async function readSources(shard: InboxShard, namespace: string): Promise<readonly SourceStatus[]> {
  const { now, sources, shortage } = await readStatus(shard, namespace, { withQueues: true });
  const statuses = sources.map(async ({ keys, row, queues }): Promise<SourceStatus> => {
    const [backlogBytes, backlogEntries, keptBytes, , , oldestAt] = row;
    const counted = queues.map(async ({ target, row: [line, dead, parked, paused, oldest, firstDead] }) => {
      const entries = [String(oldest), String(firstDead)].filter(Boolean);
      const heads = await shard.heads(keys, entries);
      const samples = entries.map((entry, n) => ({ entry, head: heads[n] }));
      const lagMs = lagOf(oldest.length > 0 ? heads[0] : undefined, now);
      return { target, waiting: line - parked, parked, dead, paused: paused === 1, lagMs, samples };
    });
    return {
      source: keys.at.source,
      backlogBytes,
      backlogEntries,
      keptBytes,
      oldestKeptAt: oldestAt < 0 ? undefined : epochMs(oldestAt),
      shortage,
      queues: queuesInUse(await Promise.all(counted)),
    };
  });
  return Promise.all(statuses);
}

export async function trimNamespace(
  shard: InboxShard,
  namespace: string,
  retention: ReadonlyMap<string, Retention>,
): Promise<TrimOutcome> {
  const { now, sources, shortage } = await readStatus(shard, namespace, { withQueues: false });
  const total = { deleted: 0, more: false };
  for (const { keys, row } of sources) {
    const [, , keptBytes, keepMs, keepBytes, acceptedAt] = row;
    const rule = trimRule(retention.get(keys.at.source) ?? { keepMs, keepBytes }, now, shortage);
    if (acceptedAt < 0 || !isTrimmable(rule, { acceptedAt, keptBytes })) continue;
    const { deleted, more } = await trimSource(shard, keys, { rule, keptBytes });
    total.deleted += deleted;
    total.more ||= more;
  }
  return total;
}

/** The script must be given every key, so the heads are read first to find the chunks. */
async function trimSource(
  shard: InboxShard,
  keys: SourceKeys,
  { rule, keptBytes }: { readonly rule: TrimRule; readonly keptBytes: number },
): Promise<TrimOutcome> {
  const latest = keptBytes > rule.keepBytes ? "+inf" : rule.expiredAt;
  const positions = await shard.range(keys.kept, 0, latest, "BYSCORE", "LIMIT", 0, TRIM_EVENTS_MAX);
  const heads = await shard.heads(keys, positions);
  const scriptKeys = [keys.counts, keys.events, keys.kept];
  const args: Argument[] = [rule.expiredAt, rule.keepBytes];
  let listed = 0;
  let bytesLeft = keptBytes;
  for (const [n, position] of positions.entries()) {
    const head = heads[n];
    if (scriptKeys.length >= TRIM_KEYS_MAX) break;
    if (head !== undefined && !isTrimmable(rule, { acceptedAt: head.acceptedAt, keptBytes: bytesLeft })) break;
    const chunks = head === undefined ? [] : keys.chunks(head);
    scriptKeys.push(keys.head(eventIdIn(position)), ...chunks);
    args.push(position, chunks.length);
    bytesLeft -= head === undefined ? 0 : countedBytes(head);
    listed += 1;
  }
  const deleted = Number(await shard.run("trim", scriptKeys, args));
  return { deleted, more: deleted > 0 && (listed === TRIM_EVENTS_MAX || scriptKeys.length >= TRIM_KEYS_MAX) };
}

async function readStatus(shard: InboxShard, namespace: string, { withQueues }: { readonly withQueues: boolean }) {
  const names = await shard.range(queuesKey(namespace, shard.shard.keys), 0, -1);
  if (names.length === 0) return { now: 0, sources: [], shortage: undefined };
  const bySource = Map.groupBy(names, (name) => name.slice(name.indexOf(" ") + 1));
  const sources = [...bySource.keys()].sort().map((source) => {
    const targets = (withQueues && bySource.get(source)?.map((name) => name.slice(0, name.indexOf(" ")))) || [];
    return { keys: new SourceKeys({ namespace, source }, shard.shard.keys), targets };
  });
  const scriptKeys = [
    ...sources.flatMap(({ keys }) => [keys.counts, keys.kept]),
    ...sources.flatMap(({ keys, targets }) =>
      targets.flatMap((target) => [...keys.queueForScript(target), keys.pause(target)]),
    ),
  ];
  const [reply, memory] = await Promise.all([shard.run("status", scriptKeys, [sources.length]), shard.memory()]);
  const [now, sourceRows, queueRows] = reply as StatusReply;
  let queueIndex = 0;
  const withRows = sources.map(({ keys, targets }, n) => {
    // The script returns one row for each source and queue.
    const queues = targets.map((target) => ({ target, row: queueRows[queueIndex++] as QueueRow }));
    return { keys, row: sourceRows[n] as SourceRow, queues };
  });
  return { now, sources: withRows, shortage: memory.roomBytes < 0 ? ("memory" as const) : undefined };
}
