import { parse, stringify } from "yaml";
import { IN_NAMESPACE, NAMESPACE } from "../source/expressions.ts";
import { annotationsOf, RULES, YAML } from "../source/rules.ts";
import type { RuleCase } from "./rule-case.ts";
import { RULE_CASES } from "./rule-cases.ts";

/**
 * Files for `promtool test rules *.test.yaml`, by name. Each rule has its own, because promtool would otherwise
 * evaluate every rule for every case.
 */
export function ruleTests(rulesYaml: string): Map<string, string> {
  const { groups }: { groups: { rules: { alert: string }[] }[] } = parse(rulesYaml);
  const cases = Map.groupBy([...RULE_CASES, ...RULE_CASES.flatMap(inTwoNamespaces)], ({ rule }) => rule);
  const files = new Map<string, string>();
  for (const [name, own] of cases) {
    const rules = groups.flatMap((group) => group.rules).filter(({ alert }) => alert === name);
    const tests = { rule_files: [`${name}.yaml`], evaluation_interval: "1m", tests: own.map(test) };
    files.set(`${name}.yaml`, stringify({ groups: [{ name, rules }] }, YAML));
    files.set(`${name}.test.yaml`, stringify(tests, YAML));
  }
  return files;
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
