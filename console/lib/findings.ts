/** Everything that needs an operator, the most urgent first. */
import type { Messages } from "./api.ts";
import { counted, formatDuration, formatLocalTime, sentence } from "./format.ts";
import { href } from "./route.ts";
import { heldIn, unfinishedIn } from "./session.ts";

export interface Finding {
  readonly tone: "bad" | "warn";
  readonly title: string;
  readonly detail: string;
  readonly url: string;
  readonly namespace?: string;
}

export function storeFindings({ topology, gapWindows, leases }: Messages["GetServerInfoResponse"]): Finding[] {
  const url = href("health");
  const down = topology?.shards.filter(({ state }) => state !== "SERVING") ?? [];
  const [loss] = gapWindows;
  const findings = [
    down[0] && {
      title: `${counted(down.length, "shard is", "shards are")} not serving`,
      detail: sentence(down[0].reason),
    },
    loss && {
      title: "The store may have lost data",
      detail: `Noticed ${formatLocalTime(loss.noticedAt ?? 0)}. Effects from before may run again.`,
    },
    leases?.kind === "quorum" &&
      !leases.serving && { title: "Leases are not serving", detail: sentence(leases.reason) },
  ];
  return findings.flatMap((finding) => (finding ? [{ ...finding, tone: "bad", url }] : []));
}

export function warningFindings(info: Messages["GetServerInfoResponse"]): Finding[] {
  // Queues and the outbox's topics have findings of their own.
  const warnings = info.warnings.filter(({ code }) => !/^(INBOX_QUEUE_|OUTBOX_(?!TOPIC_UNKNOWN))/.test(code));
  if (warnings.length === 0) return [];
  const detail = [...new Set(warnings.map(({ code }) => code.toLowerCase().replaceAll("_", " ")))].join(", ");
  return [
    {
      tone: "warn",
      title: counted(warnings.length, "warning about the sidecar", "warnings about the sidecar"),
      detail: sentence(detail),
      url: href("health"),
    },
  ];
}

/** As in the alerts, a record that a retry may run needs no operator. */
export function recordFindings(summary: Messages["NamespaceSummary"]): Finding[] {
  const { namespace: ns, blockedStreams } = summary;
  const [unknown, dead] = [unfinishedIn(summary, "UNKNOWN"), unfinishedIn(summary, "DEAD_LETTERED")];
  const held = heldIn(summary);
  const oldest = ({ oldestMs }: typeof dead) => `The oldest began ${formatDuration(oldestMs)} ago.`;
  const streams =
    blockedStreams >= 1000 ? "1,000 or more streams are" : counted(blockedStreams, "stream is", "streams are");
  const findings = [
    held > 0 && {
      title: `${counted(held, "effect has", "effects have")} an unknown outcome`,
      detail:
        held === unknown.count ? oldest(unknown) : `A retry may take over ${counted(unknown.count - held, "other")}.`,
      url: href("causes", { ns, state: "unknown" }),
    },
    dead.count > 0 && {
      title: `${counted(dead.count, "record is", "records are")} dead-lettered`,
      detail: oldest(dead),
      url: href("causes", { ns, state: "dead-lettered" }),
    },
    blockedStreams > 0 && {
      title: `${streams} blocked`,
      detail: "Later events are waiting.",
      url: href("streams", { ns }),
    },
  ];
  return findings.flatMap((finding) => (finding ? [{ ...finding, tone: "warn", namespace: ns }] : []));
}

/** The sidecar warns about a queue from the same lag on. */
export function isLagging({ lagMs }: Messages["InboxQueue" | "OutboxTopic"]): boolean {
  return Number(lagMs) >= 60_000;
}

export function inboxFindings(ns: string, { queues, sources }: Messages["ListQueuesResponse"]): Finding[] {
  const full = sources.filter(({ shortage, backlogBytes, backlogBytesMax, backlogEntries, backlogEntriesMax }) => {
    const share = Math.max(
      Number(backlogBytes) / Number(backlogBytesMax),
      Number(backlogEntries) / Number(backlogEntriesMax),
    );
    return shortage !== "" || (backlogBytesMax !== "0" && share >= 0.9);
  });
  const findings: Finding[] = full.map(({ source }) => ({
    tone: "bad",
    title: "An inbox is full or nearly full",
    detail: source,
    url: href("inbox", { ns }),
  }));
  for (const queue of queues) {
    const { source, target, paused, configured, breakerOpen, waiting, dead, parked, lastError } = queue;
    const add = (tone: Finding["tone"], title: string, state?: string) =>
      findings.push({
        tone,
        title,
        detail: `${source} to ${target}${lastError && `: ${lastError}`}`,
        url: href("queue", { ns, source, target, state }),
      });
    if (paused) add("warn", "A queue is paused");
    else if (!configured) add("bad", "A queue is not in this sidecar's settings");
    else if (breakerOpen) add("bad", "A target's circuit breaker is open");
    else if (waiting !== "0" && (isLagging(queue) || (lastError !== "" && dead === "0")))
      add("warn", `${counted(waiting, "delivery is", "deliveries are")} delayed`, "waiting");
    if (dead !== "0") add("warn", `${counted(dead, "dead letter")} in the inbox`, "dead");
    if (parked !== "0")
      add("warn", `${counted(parked, "delivery waits", "deliveries wait")} for a missing event`, "parked");
  }
  findings.push(...sources.flatMap((source) => outboxFindings(ns, source)));
  return findings.map((finding) => ({ ...finding, namespace: ns }));
}

function outboxFindings(ns: string, { source, outbox }: Messages["InboxSource"]): Finding[] {
  if (outbox === undefined) return [];
  const { table, available, rejected, error } = outbox;
  const about = { detail: `${source} in ${table}${error && `: ${error}`}`, url: href("inbox", { ns }) };
  if (!available) return [{ ...about, tone: "bad", title: "The outbox is unavailable" }];
  const titles = [
    isLagging(outbox) && "Outbox rows are delayed",
    rejected !== "0" && `${counted(rejected, "outbox row was", "outbox rows were")} rejected`,
  ];
  return titles.flatMap((title) => (title ? [{ ...about, tone: "warn", title }] : []));
}

export function retryFindings({ anomalies, operations }: Messages["GetRetryStatsResponse"]): Finding[] {
  const finding = (ns: string, title: string, detail: string): Finding => ({
    tone: "warn",
    title,
    detail: sentence(detail),
    url: href("retries", { ns }),
    namespace: ns,
  });
  const active = Map.groupBy(
    anomalies.filter((one) => one.active),
    ({ namespace }) => namespace,
  );
  const late = Map.groupBy(
    operations.filter(({ warning }) => warning !== ""),
    ({ namespace }) => namespace,
  );
  return [
    ...Array.from(active, ([ns, all]) =>
      finding(ns, counted(all.length, "retry anomaly", "retry anomalies"), all[0]?.explanation ?? ""),
    ),
    ...Array.from(late, ([ns, all]) =>
      finding(ns, "Duplicates arrive near the end of retention", `in ${counted(all.length, "operation")}`),
    ),
  ];
}
