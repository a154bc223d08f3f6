import { PAY, pay, type RuleCase } from "./rule-case.ts";

const anomalies = `onceward_retry_anomalies{${PAY},onceward_feature="failures"}`;
const late = (retention: string) => `onceward_late_duplicates_total{${PAY},onceward_retention="${retention}"}`;

export const RETRY_CASES: readonly RuleCase[] = [
  {
    rule: "OncewardRetryAnomaly",
    story: "a caller tests stolen cards",
    series: { [anomalies]: "0x5 1x10" },
    at: "10m",
    fires: [{ labels: { ...pay, instance: "a" }, summary: "a sees abnormal callers in pay" }],
  },
  {
    rule: "OncewardRetryAnomaly",
    story: "the caller has stopped",
    series: { [anomalies]: "1x10 0x10" },
    at: "15m",
    fires: [],
  },
  {
    rule: "OncewardDuplicatesNearExpiry",
    story: "a sender redelivers after six days",
    series: { [late("tombstone")]: "0x5 1x10" },
    at: "10m",
    fires: [{ labels: pay, summary: "Duplicates in pay arrive shortly before their records expire" }],
  },
  {
    rule: "OncewardDuplicatesNearExpiry",
    story: "duplicates arrive after two days, when only the result is gone",
    series: { [late("result")]: "0+1x15", [late("tombstone")]: "0x15" },
    at: "10m",
    fires: [],
  },
];
