import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { ruleTests } from "../../monitoring/rule-cases/rule-tests.ts";
import { ROWS } from "../../monitoring/source/panels.ts";
import { QUESTIONS } from "../../monitoring/source/questions.ts";
import { RULES } from "../../monitoring/source/rules.ts";
import { METRICS } from "../../src/telemetry/metrics.ts";
import { prometheusName } from "../../src/telemetry/prometheus.ts";
import { keySettings } from "../encryption/keys.ts";
import { keepBusy, SECRET, type Work } from "../support/busy-sidecar.ts";
import { CERTIFICATE, KEY } from "../support/certificates.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { eventually } from "../support/eventually.ts";
import { openClient } from "../support/grpc.ts";
import { openService } from "../support/guarded.ts";
import { startLeaseNode } from "../support/lease-nodes.ts";
import { type PrometheusServer, promtool, startPrometheus } from "../support/prometheus.ts";
import { RedisServer } from "../support/redis-server.ts";
import { startSecured } from "../support/secured.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../support/sidecar.ts";
import { sendNow } from "../support/webhook-lab.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";

/** What is shipped for operators, run against real sidecars that a real Prometheus scrapes. */
const MONITORING = fileURLToPath(new URL("../../monitoring/", import.meta.url));
const BOUND = { timeout: 60_000, interval: 500 };
const WEBHOOK_EVERY_MS = 500;

let prometheus: PrometheusServer;
let sidecars: readonly RunningSidecar[];
const work: Work[] = [];
const started = new AsyncDisposableStack();

/** Has what a start brings stopped in the end, though the start may fail beside others or outlast its time. */
async function untilTheEnd<T>(starting: Promise<T>, stop: (one: T) => unknown): Promise<T> {
  const one = await starting;
  if (started.disposed) {
    await stop(one);
    throw new Error("started when the tests were over");
  }
  started.defer(async () => void (await stop(one)));
  return one;
}

/** Keeps the inbox busy. A request that fails while the sidecar stops does not matter. */
async function postWebhook(address: string): Promise<void> {
  const { headers, body } = sendNow("github", {}, randomUUID());
  await fetch(`http://${address}/hooks/github`, { method: "POST", headers, body: body.toString() }).catch(() => {});
}

beforeAll(async () => {
  const folder = freshFolder();
  started.defer(() => folder.remove());
  const redis = (server: Promise<RedisServer>) => untilTheEnd(server, (one) => one.remove());
  const [store, ...nodes] = await Promise.all([
    redis(RedisServer.start()),
    ...[1, 2, 3].map(() => redis(startLeaseNode())),
  ]);
  // Named beforehand, a namespace is counted from the first background count on, and a webhook from the start.
  const webhook = "{ path: /hooks/github, scheme: github, secrets: env:GITHUB_SECRET, targets: [upstream] }";
  const service = await untilTheEnd(
    openService((_, response) => void response.end()),
    (one) => one.close(),
  );
  // Only its certificate is measured: nothing is sent to the second target.
  const pem = join(folder.path, "client.pem");
  writeFileSync(pem, CERTIFICATE + KEY);
  const topic = `topics: [{ name: devices, namespace: default, order: next, targets: [log] },
  { name: idle, namespace: default, targets: [secure] }]
targets:
  log: { url: "http://${service.address}/", sign: none }
  secure: { url: "https://${service.address}/", sign: none, certificate: "${pem}", private_key: "${pem}" }
outbox: { url: env:SHOP_URL, topics: [devices] }`;
  writeFileSync(join(folder.path, "onceward.yaml"), `namespaces: { payments: {} }\nwebhooks: [${webhook}]\n${topic}\n`);
  const env = {
    ...{ ONCEWARD_CONFIG: join(folder.path, "onceward.yaml"), GITHUB_SECRET: SENDER_SECRETS.github },
    ...{ ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ...GUARD_CHOICES, ONCEWARD_HTTP_UPSTREAM: service.address },
    // The outbox has all of its series while its database is down.
    SHOP_URL: `postgres://relay@/shop?host=${folder.path}`,
  };
  started.defer(killAll);
  const leaseNodes = nodes.map((node) => node.url()).join();
  sidecars = await Promise.all([
    startProcess({ ...env, ...keySettings(folder.path), ONCEWARD_STORE: `embedded:${folder.path}/store` }),
    startProcess({ ...env, ONCEWARD_STORE: store.url(), ONCEWARD_LEASE_NODES: leaseNodes }),
  ]);
  for (const { ready } of sidecars) {
    const client = openClient(ready.listen);
    started.defer(() => client.close());
    work.push(keepBusy(client, "payments"));
    const sender = setInterval(() => void postWebhook(ready.http), WEBHOOK_EVERY_MS);
    started.defer(() => clearInterval(sender));
  }
  // Its proxy gets no requests, which one of the alerts measures.
  const idleProxy = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ...GUARD_CHOICES, ONCEWARD_HTTP_UPSTREAM: service.address };
  const secured = await untilTheEnd(startSecured({ env: idleProxy }), (one) => one.stop());
  const scraped = [...sidecars, secured].map(({ ready }) => ready.ops);
  prometheus = await untilTheEnd(startPrometheus(scraped, join(MONITORING, "prometheus-rules.yaml")), (one) =>
    one.stop(),
  );
  await eventually(() => work.every(({ rounds }) => rounds() > 10), BOUND);
}, 120_000);
afterAll(async () => {
  await Promise.all(work.map((one) => one.stop())).finally(() => started.disposeAsync());
});

/** Resolves with the values once there are some that are numbers; rejects, naming the expression, when none come. */
async function valuesOf(expression: string, timeout = 20_000): Promise<readonly string[]> {
  let values: readonly string[] = [];
  const some = async () => {
    values = (await prometheus.query(expression)).map(({ value }) => value[1]);
    return values.some((value) => Number.isFinite(Number(value)));
  };
  await eventually(some, { ...BOUND, timeout }).catch(() => {
    throw new Error(`nothing but ${JSON.stringify(values)} is answered to ${expression}`);
  });
  return values;
}

/** Replaces variables in a query like Grafana does. */
function filledIn(expression: string): string {
  return expression.replaceAll("$__rate_interval", "10s").replaceAll(/\$(job|instance|namespace)\b/g, ".*");
}

describe("the dashboard", () => {
  const panels = ROWS.flatMap(({ title: row, panels: inRow }) =>
    inRow.flatMap(({ title, queries }) => queries.map(({ expression }) => [`${row}: ${title}`, expression] as const)),
  );

  it.each(panels)("%s has an answer to %s", async (_, expression) => {
    expect(await valuesOf(filledIn(expression))).not.toEqual([]);
  });

  it("asks about every metric", () => {
    const asked = panels.map(([, expression]) => expression).join("\n");
    const silent = Object.values(METRICS)
      .map(prometheusName)
      .filter((name) => !asked.includes(name));
    expect(silent).toEqual([]);
  });
});

it("is noticed when an expression has no answer", async () => {
  await expect(valuesOf("sum(rate(onceward_no_such_metric_total[10s]))", 1000)).rejects.toThrow("no_such_metric");
  await expect(valuesOf("vector(0) / 0", 1000)).rejects.toThrow("nothing but");
});

describe("the alerts", () => {
  it.each(RULES.map(({ name, measure }) => [name, measure] as const))(
    "%s measures something: %s",
    async (_, measure) => {
      expect(await valuesOf(measure)).not.toEqual([]);
    },
  );

  it("are evaluated by Prometheus without an error", async () => {
    interface Groups {
      readonly groups: readonly { readonly rules: readonly { readonly name: string; readonly health: string }[] }[];
    }
    const rules = async () =>
      ((await prometheus.get("/api/v1/rules")) as Groups).groups.flatMap((group) => group.rules);
    await eventually(async () => (await rules()).every(({ health }) => health === "ok"), BOUND);
    expect((await rules()).map(({ name }) => name).sort()).toEqual(RULES.map(({ name }) => name).sort());
  });

  it("fire and keep silent as their unit tests say", { timeout: 270_000 }, async () => {
    const folder = freshFolder();
    onTestFinished(folder.remove);
    const files = ruleTests(readFileSync(join(MONITORING, "prometheus-rules.yaml"), "utf8"));
    for (const [name, text] of files) writeFileSync(join(folder.path, name), text);
    const tests = [...files.keys()].filter((name) => name.endsWith(".test.yaml"));
    const { ok, says } = await promtool(["test", "rules", ...tests], "", folder.path);
    expect(ok, says).toBe(true);
  });
});

describe("the questions of an operator", () => {
  it.each(QUESTIONS)("%s", async (_, expression) => {
    expect(await valuesOf(expression.replaceAll("[5m]", "[10s]"))).not.toEqual([]);
  });
});

describe("what is scraped", () => {
  it("has no fault that promtool finds, and holds no key", async () => {
    for (const { ready } of sidecars) {
      const text = await (await fetch(`http://${ready.ops}/metrics`)).text();
      expect(await promtool(["check", "metrics"], text)).toMatchObject({ ok: true });
      expect(text).not.toContain(SECRET);
    }
  });

  it("counts right: each round has one takeover and one zombie a sidecar", async () => {
    await Promise.all(work.map((one) => one.stop()));
    for (const [n, { ready }] of sidecars.entries()) {
      const text = await (await fetch(`http://${ready.ops}/metrics`)).text();
      const value = (line: string) =>
        Number(
          text
            .split("\n")
            .find((one) => one.startsWith(line))
            ?.split(" ")
            .at(-1),
        );
      const rounds = work[n]?.rounds();
      expect(value('onceward_notable_events_total{onceward_namespace="payments",onceward_event="takeover"}')).toBe(
        rounds,
      );
      const fenced = 'onceward_namespace="payments",onceward_call="Complete",onceward_outcome="fenced"';
      expect(value(`onceward_calls_total{${fenced}}`)).toBe(rounds);
      expect(value('onceward_errors_total{error_type="INVALID_ARGUMENT"}')).toBe(rounds);
      expect(value('onceward_starts_total{onceward_namespace="payments",onceward_attempt="2"}')).toBe(
        2 * (rounds ?? 0),
      );
      const waited = 'onceward_wait_for="record",onceward_wait_end="answered"';
      expect(value(`onceward_wait_duration_seconds_count{${waited}}`)).toBe(rounds);
    }
  });
});

it("fires OncewardEventsDropped when a sender's counter restarts", async () => {
  const { ready } = sidecars[0]!;
  const client = openOnceward({ address: ready.listen, timeoutMs: BOUND.timeout });
  onTestFinished(() => void client.close());
  expect(await valuesOf(`onceward_inbox_unexpected_drops_total{instance="${ready.ops}"}`)).toEqual(["0"]);
  for (const key of ["before", "after"]) await client.enqueue("devices", key, key, { stream: "d", sequence: 1 });
  const alert = 'ALERTS{alertname="OncewardEventsDropped",alertstate="firing",onceward_inbox_source="devices"}';
  expect(await valuesOf(alert, BOUND.timeout)).toEqual(["1"]);
});
