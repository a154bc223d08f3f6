import { PROCESS, type RuleCase } from "./rule-case.ts";

/** A rule that fires while a sidecar has this warning, and is silent once it has only another. */
function casesOf(rule: string, code: string, summary: string): RuleCase[] {
  const warning = (name: string) => `onceward_warnings{${PROCESS},onceward_warning="${name}"}`;
  const ended = { [warning(code)]: "1x10 stale", [warning("CLOCK_SKEW")]: "1x60" };
  return [
    { rule, story: `${code} lasts`, series: { [warning(code)]: "1x60" }, at: "45m", fires: [{ labels: {}, summary }] },
    { rule, story: `${code} has ended`, series: ended, at: "45m", fires: [] },
  ];
}

const UNSAFE = "A Redis failover would lose writes or stop every lane";

export const REPLICATION_CASES: readonly RuleCase[] = [
  ...casesOf(
    "OncewardTooFewReplicas",
    "NOT_DURABLE",
    "Calls fail because Redis cannot confirm writes on enough replicas",
  ),
  ...casesOf("OncewardNoSpareReplica", "NO_SPARE_REPLICA", "One more failed Redis server would stop calls"),
  ...casesOf("OncewardSentinelUnavailable", "SENTINEL_UNAVAILABLE", "A sentinel is unreachable or rejects the sidecar"),
  ...casesOf("OncewardUnsafeFailover", "UNSAFE_FAILOVER", UNSAFE),
  ...casesOf("OncewardUnsafeFailover", "FULL_COVERAGE", UNSAFE),
];
