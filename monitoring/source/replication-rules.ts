import { type Scope, select, WORKLOAD } from "./expressions.ts";
import type { Rule } from "./rule.ts";

const NOW: Scope = { all: "", namespaced: "", range: "5m" };

/** The highest count of these warnings on any sidecar; 0 while none has one. */
function warned(...codes: readonly string[]): string {
  const warnings = select("warnings", NOW, { "onceward.warning": codes.join("|") });
  return `max by (${WORKLOAD}) (${warnings} or ${select("gapWindows", NOW)} * 0)`;
}

export const REPLICATION: readonly Rule[] = [
  {
    name: "OncewardTooFewReplicas",
    section: "too-few-replicas",
    measure: warned("NOT_DURABLE"),
    comparison: ">",
    threshold: 0,
    lasts: "1m",
    severity: "critical",
    summary: "Calls fail because Redis cannot confirm writes on enough replicas",
    remedy: "`onceward info` names the master. Restart its replica, or add one.",
  },
  {
    name: "OncewardNoSpareReplica",
    section: "too-few-replicas",
    measure: warned("NO_SPARE_REPLICA"),
    comparison: ">",
    threshold: 0,
    lasts: "15m",
    severity: "warning",
    summary: "One more failed Redis server would stop calls",
    remedy: "A master has only the replicas that `durability` requires. Add one.",
  },
  {
    name: "OncewardSentinelUnavailable",
    section: "a-sentinel-is-unavailable",
    measure: warned("SENTINEL_UNAVAILABLE"),
    comparison: ">",
    threshold: 0,
    lasts: "5m",
    severity: "warning",
    summary: "A sentinel is unreachable or rejects the sidecar",
    remedy: "A failover needs a majority of the sentinels. `onceward info` gives the reason.",
  },
  {
    name: "OncewardUnsafeFailover",
    section: "a-failover-would-be-unsafe",
    measure: warned("UNSAFE_FAILOVER", "FULL_COVERAGE"),
    comparison: ">",
    threshold: 0,
    lasts: "30m",
    severity: "warning",
    summary: "A Redis failover would lose writes or stop every lane",
    remedy: "`onceward info` names the setting to change.",
  },
];
