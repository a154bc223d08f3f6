/** Turns the state of all stored queues, configured or not, into gauges, warnings and log lines. */
import { commandLine } from "../../base/shell-word.ts";
import { onOneLine } from "../../base/text.ts";
import { showDuration } from "../../config/values.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { deliveredTargets, type QueueWarning } from "../../service/inbox/hub.ts";
import type { QueueReport } from "../../service/inbox/queue-report.ts";
import type { SourceStatus } from "../../store/inbox-port.ts";

/** A queue without errors gets a warning once its oldest event is this old, ms. */
const LAG_MS_MAX = 60_000;
const NOT_CONFIGURED = "INBOX_QUEUE_NOT_CONFIGURED";
/** The part of an error that may be a label. The rest can have addresses, or text from the target. */
const ERROR_CLASS =
  /^(the target returned \d{3}|(cannot connect to|no response from) the target|cannot read the record)/;
const SYSTEM_CODE = /\bE(CONN|HOST|NET|NOT|AI_|TIMED|PIPE|PROTO)[A-Z]*\b/;

interface Snapshot {
  readonly sources: readonly SourceStatus[];
  readonly queues: readonly QueueReport[];
}

export class QueueWatch {
  readonly #deps: ServiceDeps;
  /** By namespace. One that is removed from the settings stays, because it may still have events. */
  readonly #snapshots = new Map<string, Snapshot>();
  /** By code and queue. */
  #warnings = new Map<string, QueueWarning>();
  /** The namespaces that have been read since the settings were loaded. */
  readonly #current = new Set<string>();

  constructor(deps: ServiceDeps, namespaces: readonly string[]) {
    this.#deps = deps;
    for (const namespace of namespaces) this.#snapshots.set(namespace, { sources: [], queues: [] });
  }

  get warnings(): readonly QueueWarning[] {
    return [...this.#warnings.values()];
  }

  /** Call it at startup and after each reload. Returns the namespaces to read. */
  configure(): string[] {
    this.#current.clear();
    return [...new Set([...this.#snapshots.keys(), ...this.#deps.inbox.sources.map(({ namespace }) => namespace)])];
  }

  update(namespace: string, snapshot: Snapshot): void {
    const { clock, logger } = this.#deps;
    this.#snapshots.set(namespace, snapshot);
    const before = this.#warnings;
    this.#warnings = new Map([...before].filter(([, warning]) => warning.namespace !== namespace));
    for (const queue of snapshot.queues) {
      const warning = warningOf(queue);
      if (warning === undefined) continue;
      const { source, target } = queue;
      const key = `${warning.code} ${namespace} ${target} ${source}`;
      this.#warnings.set(key, { ...warning, namespace, since: before.get(key)?.since ?? clock.now() });
      // Once after startup and each reload. Failed deliveries log themselves.
      const isLogged = !this.#current.has(namespace) && (warning.code === NOT_CONFIGURED || queue.paused);
      if (isLogged) logger.warn({ code: warning.code, namespace, source, target }, warning.message);
    }
    this.#current.add(namespace);
    this.#updateGauges();
  }

  /** The series have no namespace, so a source that has moved to another one is added up. */
  #updateGauges(): void {
    const { inbox: hub, inboxCounters } = this.#deps;
    const snapshots = [...this.#snapshots.values()];
    const statuses = snapshots.flatMap(({ sources }) => sources);
    const bySource = Map.groupBy(
      snapshots.flatMap(({ queues }) => queues),
      ({ source }) => source,
    );
    const exported = new Map(hub.sources.map((source) => [source.source, deliveredTargets(source)]));
    for (const [name, queues] of bySource) {
      exported.set(name, [...(exported.get(name) ?? []), ...queues.map(({ target }) => target)]);
      const metrics = inboxCounters.source(name);
      const settings = hub.source(name);
      const stored = statuses.filter(({ source }) => source === name);
      metrics.bytes = { backlog: sum(stored, "backlogBytes"), kept: sum(stored, "keptBytes") };
      const own = settings && this.#snapshots.get(settings.namespace)?.sources.find(({ source }) => source === name);
      metrics.fill = own
        ? Math.max(own.backlogBytes / settings.limits.backlogBytes, own.backlogEntries / settings.limits.backlogEntries)
        : 0;
      for (const [target, same] of Map.groupBy(queues, (queue) => queue.target)) {
        const gauges = metrics.queue(target);
        gauges.entries = { waiting: sum(same, "waiting"), parked: sum(same, "parked"), dead: sum(same, "dead") };
        gauges.lagMs = Math.max(...same.map(({ lagMs }) => lagMs));
        gauges.cause = same.map(causeOf).find(Boolean) ?? "";
        gauges.isBreakerOpen = same.some((queue) => hub.healthOf(queue)?.breaker.isOpen);
      }
    }
    inboxCounters.retain(exported);
  }
}

function sum<Field extends string>(items: readonly Readonly<Record<Field, number>>[], field: Field): number {
  return items.reduce((total, item) => total + item[field], 0);
}

/** Undefined while the queue's events are moving. */
function warningOf(queue: QueueReport): Pick<QueueWarning, "code" | "message"> | undefined {
  const { namespace, source, target, waiting, parked, dead, lagMs, lastError } = queue;
  const facts = [
    waiting > 0 && `${waiting} waiting`,
    lagMs >= 1000 && `the oldest for ${showDuration(lagMs - (lagMs % 1000))}`,
    parked > 0 && `${parked} parked`,
    dead > 0 && `${dead} dead`,
    queue.breakerOpen && "circuit breaker open",
    lastError !== "" && `last error: ${onOneLine(lastError)}`,
  ].filter(Boolean);
  const warning = (code: string, state: string, fix: string) => {
    const name = `the queue ${source} to ${target} in namespace ${namespace}`;
    return { code, message: `${name} ${state} (${facts.join(", ") || "empty"}): ${fix}` };
  };
  const command = (name: string) => commandLine("inbox", name, source, "--target", target, "--namespace", namespace);
  if (queue.paused) return warning("INBOX_QUEUE_PAUSED", "is paused", `run ${command("resume")} --reason resumed`);
  if (!queue.configured) {
    return warning(NOT_CONFIGURED, "is not in the settings", "restore its names until it is empty, or discard it");
  }
  if (parked + dead === 0 && lastError === "" && lagMs < LAG_MS_MAX) return undefined;
  return warning("INBOX_QUEUE_STUCK", "has events that are not moving", `see ${command("list")}`);
}

/** One of a few fixed texts, for a metric's label. Empty if nothing is known to hold the queue up. */
function causeOf({ paused, configured, lastError }: QueueReport): string {
  const errorClass = ERROR_CLASS.exec(lastError)?.[0] ?? (lastError && "see onceward inbox status");
  const code = /target$/.test(errorClass) ? SYSTEM_CODE.exec(lastError)?.[0] : undefined;
  return [paused && "paused", !configured && "not in the settings", errorClass, code].filter(Boolean).join(", ");
}
