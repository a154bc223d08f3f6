/** The bundled rules, evaluated by promtool on what a sidecar with stuck queues exports. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { annotationsOf, RULES } from "../../monitoring/source/rules.ts";
import { metricsReader } from "../../src/app/read-metrics.ts";
import { prometheusText } from "../../src/telemetry/prometheus.ts";
import { event, eventually, openLab, openReceiver, PATH } from "../proxy/inbox/lab.ts";
import { promtool } from "../support/prometheus.ts";

const RULE_FILE = fileURLToPath(new URL("../../monitoring/prometheus-rules.yaml", import.meta.url));
const MINUTES = 20;

/** Continues a scrape for some minutes in which nothing moves: a lag grows with the clock, and the rest stays. */
function inputSeries(scrape: string) {
  return [...scrape.matchAll(/^(onceward_inbox_\w+)\{(.*)\} (\S+)$/gm)].map(([, name, labels, value]) => {
    const growth = name === "onceward_inbox_lag_seconds" && Number(value) > 0 ? 60 : 0;
    return { series: `${name}{job="onceward",instance="a",${labels}}`, values: `${value}+${growth}x${MINUTES}` };
  });
}

function alerts(alertname: string, expected: readonly (readonly [labels: object, summary: string])[]) {
  const rule = RULES.find(({ name }) => name === alertname);
  if (rule === undefined) throw new Error(`there is no rule ${alertname}`);
  const exp_alerts = expected.map(([labels, summary]) => {
    const exp_labels = { severity: rule.severity, job: "onceward", ...labels };
    return { exp_labels, exp_annotations: { ...annotationsOf(rule), summary } };
  });
  return { eval_time: `${MINUTES}m`, alertname, exp_alerts };
}

const queue = (target: string, source = PATH) => ({ onceward_inbox_source: source, onceward_inbox_target: target });

it("alerts on each queue that is down, rejected, paused or renamed, with its name and cause", async (context) => {
  const open = () => openReceiver(context);
  const [healthy, rejecting] = await Promise.all([open(), open()]);
  // The port stays reserved, and a TLS handshake with it cannot succeed.
  const down = { url: `https://${healthy.address}/` };
  rejecting.respond = () => 401;
  const to = ({ url }: typeof down, more = {}) => ({ url, sign: "none", backoff_base: "1h", ...more });
  const targets = { healthy: to(healthy), paused: to(healthy), rejecting: to(rejecting), old: to(rejecting) };
  const all = { ...targets, down: to(down, { backoff_base: "10ms", breaker_pause: "30s" }) };
  // With an upstream, a renamed path would stay until a restart.
  const env = { ONCEWARD_HTTP_UPSTREAM: "" };
  const lab = await openLab(context, undefined, { webhook: { targets: Object.keys(all) }, targets: all, env });
  const webhook = (path: string, names: string[]) => {
    return { path, scheme: "github", secrets: "env:github", namespace: lab.namespace, targets: names };
  };
  const kept = webhook(PATH, ["healthy", "paused", "rejecting", "down"]);
  await lab.restart({ targets: all, file: { webhooks: [webhook(PATH, Object.keys(all)), webhook("/old", ["old"])] } });
  await (await lab.inbox()).setPaused(lab.queue("paused"), true);
  for (const path of [PATH, "/old"]) await lab.post(event("a"), path);
  await eventually(() => expect([rejecting.received.length, lab.metrics("down").isBreakerOpen]).toEqual([3, true]));
  await lab.reload({ targets: all, file: { webhooks: [kept, webhook("/new", ["old"])] } });
  const scrape = await eventually(async () => {
    const text = prometheusText(await metricsReader(lab.deps)());
    expect(text.match(/cause="not in the settings, the target returned 401"/g)).toHaveLength(2);
    expect(text.match(/^onceward_inbox_lag_seconds.* (?!0$)\S+$/gm)).toHaveLength(5);
    return text;
  });
  expect(lab.logged.filter(({ code }) => code === "INBOX_QUEUE_NOT_CONFIGURED")).toHaveLength(2);

  const unreachable = "(cannot connect to the target, EPROTO)";
  const lagging = (target: string, cause: string, source = PATH) =>
    [queue(target, source), `Deliveries of ${source} to ${target} are more than 15 minutes behind ${cause}`] as const;
  const alert_rule_test = [
    alerts("OncewardInboxLagging", [
      lagging("down", unreachable),
      lagging("rejecting", "(the target returned 401)"),
      lagging("paused", "(paused)"),
      lagging("old", "(not in the settings, the target returned 401)"),
      lagging("old", "(not in the settings, the target returned 401)", "/old"),
    ]),
    alerts("OncewardInboxBreakerOpen", [
      [
        { ...queue("down"), instance: "a" },
        `Deliveries of ${PATH} from a to down have been failing for 15 minutes ${unreachable}`,
      ],
    ]),
  ];
  const tests = [{ interval: "1m", input_series: inputSeries(scrape), alert_rule_test }];
  const file = join(lab.folder, "rules.test.yaml");
  writeFileSync(file, JSON.stringify({ rule_files: [RULE_FILE], evaluation_interval: "1m", tests }));
  expect(await promtool(["test", "rules", file])).toMatchObject({ ok: true });
}, 120_000);
