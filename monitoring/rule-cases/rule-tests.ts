import { stringify } from "yaml";
import { IN_NAMESPACE, NAMESPACE } from "../source/expressions.ts";
import { annotationsOf, RULES, YAML } from "../source/rules.ts";
import type { RuleCase } from "./rule-case.ts";
import { RULE_CASES } from "./rule-cases.ts";

/** The input of `promtool test rules`, for the rules in that file. */
export function ruleTests(rulesPath: string): string {
  const cases = [...RULE_CASES, ...RULE_CASES.flatMap(inTwoNamespaces)];
  return stringify({ rule_files: [rulesPath], evaluation_interval: "1m", tests: cases.map(test) }, YAML);
}

/**
 * The same case in two Kubernetes namespaces, with a PodMonitor's labels: each namespace must get its own alerts. The
 * case's instances become pod names, so its summaries must now name the pod. Returns nothing if the case has no alert
 * or sets namespaces itself.
 */
function inTwoNamespaces(original: RuleCase): RuleCase[] {
  const entries = Object.entries(original.series);
  if (original.fires.length === 0 || entries.some(([name]) => /\bnamespace=/.test(name))) return [];
  const namespaces = ["production", "staging"];
  const series = namespaces.flatMap((namespace) =>
    entries.map(([name, values]) => {
      const labels = `namespace="${namespace}",pod="$1",instance="ip-of-$1"`;
      return [name.replace(/\binstance="([^"]*)"/, labels), values];
    }),
  );
  const fires = namespaces.flatMap((namespace) =>
    original.fires.map(({ labels, summary }) => {
      const pod = labels.instance === undefined ? {} : { pod: labels.instance, instance: `ip-of-${labels.instance}` };
      return { labels: { ...labels, namespace, ...pod }, summary };
    }),
  );
  return [{ ...original, story: `${original.story}, in two namespaces`, series: Object.fromEntries(series), fires }];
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
          exp_annotations: {
            ...annotationsOf(rule),
            summary,
            description: rule.remedy.replaceAll(IN_NAMESPACE, `--namespace ${labels[NAMESPACE]}`),
          },
        })),
      },
    ],
  };
}
