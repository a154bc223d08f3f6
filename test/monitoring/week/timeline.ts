/** Evaluates the shipped alert rules on real scrapes, each repeated for many minutes instead of waiting that long. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { ROOT } from "../../docs/followed.ts";
import { promtool } from "../../support/prometheus.ts";

const TARGET = 'job="onceward",instance="sidecar"';

export class Timeline {
  /** The value of each series in each minute. */
  readonly #series = new Map<string, string[]>();
  readonly #checks: object[] = [];
  #minutes = 0;

  /** @param scrape the text of /metrics; empty while the sidecar is down */
  add(scrape: string, minutes: number): void {
    const samples = [...scrape.matchAll(/^(onceward_\w+)(?:\{(.*)\})? (\S+)$/gm)].map(
      ([, name, labels, value]) => [`${name}{${TARGET},${labels ?? ""}}`, Number(value)] as const,
    );
    for (const [series, value] of [...samples, [`up{${TARGET}}`, Number(scrape !== "")] as const]) {
      const perMinute = value > 0 && /^\w+(oldest_age|uptime)_seconds/.test(series) ? 60 : 0;
      const values = this.#series.get(series) ?? Array.from({ length: this.#minutes }, () => "_");
      values.push(...Array.from({ length: minutes }, (_, minute) => String(value + minute * perMinute)));
      this.#series.set(series, values);
    }
    this.#minutes += minutes;
    for (const values of this.#series.values()) {
      while (values.length < this.#minutes) values.push(/\d/.test(values.at(-1) ?? "") ? "stale" : "_");
    }
  }

  /**
   * Notes which alerts must have fired in the last `minutes`, and no others.
   * @param alerts each as its name and its `onceward_namespace`, which is empty if it has none
   */
  expect(severity: string, minutes: number, alerts: ReadonlyArray<readonly [name: string, namespace: string]>): void {
    const fired = `count_over_time(ALERTS{alertstate="firing",severity=~"${severity}"}[${minutes * 60 - 1}s])`;
    this.#checks.push({
      expr: `group by (alertname, onceward_namespace) (${fired})`,
      eval_time: `${this.#minutes - 1}m`,
      exp_samples: alerts.map(([name, namespace]) => ({
        labels: `{alertname="${name}"${namespace && `,onceward_namespace="${namespace}"`}}`,
        value: 1,
      })),
    });
  }

  check(folder: string, rules = join(ROOT, "monitoring/prometheus-rules.yaml")): ReturnType<typeof promtool> {
    const input_series = [...this.#series].map(([series, values]) => ({ series, values: values.join(" ") }));
    const tests = [{ interval: "1m", input_series, promql_expr_test: this.#checks }];
    const rule_files = [rules];
    writeFileSync(join(folder, "week.yaml"), stringify({ rule_files, evaluation_interval: "1m", tests }));
    return promtool(["test", "rules", "week.yaml"], "", folder);
  }
}
