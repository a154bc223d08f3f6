import { stringify } from "yaml";
import { RULES, YAML } from "../source/rules.ts";
import type { RuleCase } from "./rule-case.ts";
import { RULE_CASES } from "./rule-cases.ts";

/** The input of `promtool test rules`, for the rules in that file. */
export function ruleTests(rulesPath: string): string {
  return stringify({ rule_files: [rulesPath], evaluation_interval: "1m", tests: RULE_CASES.map(test) }, YAML);
}

function test({ rule: name, story, series, at, fires }: RuleCase) {
  const rule = RULES.find((one) => one.name === name);
  if (rule === undefined) throw new Error(`there is no rule ${name}`);
  return {
    name: `${name}: ${story}`,
    interval: "1m",
    input_series: Object.entries(series).map(([of, values]) => ({ series: of, values })),
    alert_rule_test: [
      {
        eval_time: at,
        alertname: name,
        exp_alerts: fires.map(({ labels, summary }) => ({
          exp_labels: { severity: rule.severity, ...labels },
          exp_annotations: { summary, description: rule.remedy },
        })),
      },
    ],
  };
}
