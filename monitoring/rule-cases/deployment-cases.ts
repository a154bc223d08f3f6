import type { RuleCase } from "./rule-case.ts";

const DIFFER = "SETTINGS_DIFFER";
const SHARED = "NAMESPACE_SHARED";

const warning = (code: string, instance = "a", isCertain = true) =>
  `onceward_deployment_warnings{instance="${instance}",onceward_warning="${code}",onceward_certain="${isCertain}"}`;

function caseOf(story: string, series: RuleCase["series"], at: string, ...codes: readonly string[]): RuleCase {
  const fires = codes.map((code) => ({
    labels: { onceward_warning: code },
    summary: `Sidecars of one store can repeat or lose effects: ${code}`,
  }));
  return { rule: "OncewardDeploymentUnsafe", story, series, at, fires };
}

const REPLACED = {
  [warning(DIFFER, "a")]: "1x10 stale",
  [warning(DIFFER, "b")]: "_x14 1x10 stale",
  [warning(DIFFER, "c")]: "_x28 1x10 stale",
};

export const DEPLOYMENT_CASES: readonly RuleCase[] = [
  caseOf(
    "two sidecars report one conflict",
    { [warning(SHARED)]: "1x40", [warning(SHARED, "b")]: "1x40" },
    "31m",
    SHARED,
  ),
  caseOf("pods are replaced, with gaps of three minutes", REPLACED, "31m", DIFFER),
  caseOf("the difference is younger than 30 minutes", REPLACED, "29m"),
  caseOf("the difference has ended", REPLACED, "45m"),
  caseOf("a rollout changes a setting within 24 minutes", { [warning(DIFFER)]: "1x24 stale" }, "30m"),
  ...[DIFFER, SHARED].map((code) => caseOf(`${code} is uncertain`, { [warning(code, "a", false)]: "1x40" }, "35m")),
  ...["UNKNOWN_SETTING", "VOLATILE_STORE"].map((code) => caseOf(`${code} lasts`, { [warning(code)]: "1x40" }, "35m")),
];
