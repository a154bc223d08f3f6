import type { Clock } from "../../../base/clock.ts";
import { type EpochMs, epochMs } from "../../../base/units.ts";
import type { Durability } from "../../../config/redis/durability.ts";
import type { Connection } from "../../redis-client/connection.ts";
import type { RedisEndpoint } from "../../redis-client/url.ts";
import type { DurableMode } from "./durability/mode.ts";
import { type Finding, findingsOf, replicaRisk, type ServerFacts, serverFacts } from "./server-info.ts";

/** What a server reports about itself. */
export interface NodeReport {
  /** Undefined if INFO is forbidden. */
  readonly facts: ServerFacts | undefined;
  readonly findings: readonly Finding[];
  /** The server's clock. */
  readonly now: EpochMs;
}

const NOT_INSPECTED: Finding = {
  code: "NOT_INSPECTED",
  message: "the Redis user may not run INFO: cannot check eviction, persistence or the server's role",
};

const UNSAFE_FAILOVER: Finding = {
  code: "UNSAFE_FAILOVER",
  message:
    "a master that is cut off keeps acknowledging writes, which a failover then loses: set " +
    "ONCEWARD_DURABILITY=replicas:1, or limit the loss with min-replicas-to-write",
};

interface InspectDeps {
  readonly clock: Clock;
  readonly endpoint: RedisEndpoint;
  readonly durable?: DurableMode | undefined;
  readonly durability?: Durability | undefined;
}

/** Reads a server's clock, INFO and CONFIG. */
export async function inspectNode(connection: Connection, deps: InspectDeps): Promise<NodeReport> {
  const { clock, durable } = deps;
  const optional = (...command: [string, ...string[]]) => connection.send(...command).catch(() => undefined);
  // While Redis loads its AOF, INFO reports that as off. If it is still loading afterwards, the caller's reads fail.
  const readInfo = () => optional("info").then((info) => (/^loading:1/m.test(String(info)) ? optional("info") : info));
  const sentAt = clock.now();
  const clockRead = connection
    .send("time")
    .then((time) => ({ time: time as [Buffer, Buffer], receivedAt: clock.now() }));
  const [{ time, receivedAt }, info, ...settings] = await Promise.all([
    clockRead,
    readInfo(),
    optional("config", "GET", "*append*"), // appendfsync and no-appendfsync-on-rewrite
    optional("config", "GET", "save"),
    optional("config", "GET", "timeout"),
  ]);
  const serverMs = Number(time[0]) * 1000 + Number(time[1]) / 1000;
  const skewMs = (sentAt + receivedAt) / 2 - serverMs;
  const config = configOf(settings);
  // Send a command twice per idle timeout (in seconds), so that the server does not close the connection.
  connection.keepAwake((Number(config?.get("timeout")) || 0) * (1000 / 2));
  const facts = info === undefined ? undefined : serverFacts(Buffer.isBuffer(info) ? info.toString() : "", config);
  const findings = facts === undefined ? [NOT_INSPECTED] : findingsOf(facts, skewMs, receivedAt - sentAt);
  if (facts !== undefined && durable !== undefined) findings.push(...durable.findingsOf(facts));
  findings.push(...failoverFindings(facts, deps));
  return { facts, findings, now: epochMs(Math.floor(serverMs)) };
}

function failoverFindings(
  facts: ServerFacts | undefined,
  { endpoint: { discovery }, durable, durability }: InspectDeps,
): Finding[] {
  const problem = discovery?.problem;
  const isUnsafe = discovery !== undefined && !durable?.waitsForReplicas && facts?.requiresReplicas === false;
  const isUnconfirmed = !isUnsafe && durability?.isDefault === true && facts !== undefined && facts.replicas > 0;
  return [
    ...(isUnsafe ? [UNSAFE_FAILOVER] : []),
    ...(isUnconfirmed ? [{ code: "UNCONFIRMED_REPLICAS", message: replicaRisk(facts) } as const] : []),
    ...(problem === undefined ? [] : [{ code: "SENTINEL_UNAVAILABLE", message: problem.message } as const]),
  ];
}

function configOf(replies: readonly unknown[]): ReadonlyMap<string, string> | undefined {
  if (replies.includes(undefined)) return undefined;
  const flat = replies.flatMap((reply) => (reply as readonly Buffer[]).map(String)); // CONFIG GET returns name, value
  return new Map(flat.flatMap((name, index) => (index % 2 === 0 ? [[name, flat[index + 1] ?? ""] as const] : [])));
}
