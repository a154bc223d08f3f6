import { Webhook } from "standardwebhooks";
import { afterAll, expect, it } from "vitest";
import { startReceiver } from "../../support/otlp-receiver.ts";
import { killAll, startReadyProcess } from "../../support/sidecar.ts";
import { trace } from "../../support/traced.ts";
import { event, eventually, onBothStores, openReceiver, post, prepareSidecar, QUICK, TARGET_SECRETS } from "./lab.ts";

afterAll(killAll);

onBothStores("a sidecar process", (store) => {
  it("finishes quick requests on SIGTERM, claims no more, and leaves the rest to its successor", async (context) => {
    const targets = { upstream: { ...QUICK, concurrency: 2, timeout: "1h" } };
    const { environment, upstream } = await prepareSidecar(context, store(), { targets });
    const first = await startReadyProcess(environment);
    const quick = Promise.withResolvers<number>();
    upstream.respond = ({ id }) => (id === "quick" ? quick.promise : undefined);
    for (const id of ["quick", "hanging", "waiting"]) await post(first.ready.http, event(id));
    await eventually(() => expect(upstream.received).toHaveLength(2));
    first.signal("SIGTERM");
    await eventually(() => expect(first.stdout()).toContain('"msg":"stopping"'));
    quick.resolve(200);
    expect(await first.exited).toEqual({ code: 0, signal: null });
    expect(upstream.received.splice(0)).toHaveLength(2);
    upstream.respond = () => 200;
    const second = await startReadyProcess(environment);
    await eventually(() => expect(upstream.attempts().sort()).toEqual(["hanging@2", "waiting@1"]));
    second.signal("SIGKILL");
  });

  it("repeats a request with a higher attempt after SIGKILL, and reports metrics and linked spans", async (context) => {
    const collector = await startReceiver();
    context.onTestFinished(() => collector.stop());
    const { environment, upstream } = await prepareSidecar(context, store(), {});
    const traced = {
      ...environment,
      OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `${collector.httpUrl}/v1/traces`,
      OTEL_BSP_SCHEDULE_DELAY: "50",
    };
    const [first, sender] = [await startReadyProcess(traced), trace()];
    upstream.respond = () => undefined;
    await post(first.ready.http, event("a", {}, sender.metadata));
    const spanNamed = (name: string) =>
      eventually(() => collector.spans.find((span) => span.name === name) ?? expect.unreachable(name));
    const accept = await spanNamed("onceward.inbox.accept");
    await eventually(() => expect(upstream.received).toHaveLength(1));
    first.signal("SIGKILL");
    await first.exited;
    upstream.respond = () => 200;
    const second = await startReadyProcess(traced);
    await eventually(() => expect(upstream.attempts()).toEqual(["a@1", "a@2"]));
    expect(accept.traceId).toBe(sender.traceId);
    const delivered = () => collector.spans.find((span) => span.attributes["onceward.outcome"] === "delivered");
    await eventually(() =>
      expect(delivered()).toMatchObject({ links: [{ traceId: accept.traceId, spanId: accept.spanId }] }),
    );
    expect(upstream.received[1]?.headers.traceparent).toBe(`00-${delivered()?.traceId}-${delivered()?.spanId}-01`);
    const queue = 'onceward_inbox_source="/hooks",onceward_inbox_target="upstream"';
    await eventually(async () => {
      const text = await (await fetch(`http://${second.ready.ops}/metrics`)).text();
      expect(text).toContain(`onceward_inbox_deliveries_total{${queue},onceward_inbox_result="delivered"} 1`);
      expect(text).toContain(`onceward_inbox_delay_seconds_count{${queue}} 1`);
      expect(text).toMatch(/^onceward_inbox_bytes\{.*"kept"\} [1-9]/m);
    });
    second.signal("SIGKILL");
  });

  it("delivers a topic in arrival order without an HTTP listener, and reloads its targets", async (context) => {
    const [wrong, right] = [await openReceiver(context), await openReceiver(context)];
    const { environment, namespace, write } = await prepareSidecar(context, store(), {});
    const configure = ({ url }: typeof right) =>
      write({
        targets: { audit: { ...QUICK, max_attempts: 0, url, secrets: "env:FIRST" } },
        file: { webhooks: undefined, topics: [{ name: "orders", namespace, targets: ["audit"] }] },
      });
    configure(wrong);
    wrong.respond = () => 404;
    const listeners = { ONCEWARD_HTTP_LISTEN: "", ONCEWARD_HTTP_UPSTREAM: "", ONCEWARD_WEB_LISTEN: "127.0.0.1:0" };
    const sidecar = await startReadyProcess({ ...environment, ...listeners });
    for (const key of ["c", "a", "b"]) {
      const request = { namespace, topic: "orders", key, stream: "s", body: btoa(`{"id":"${key}"}`) };
      const sent = { headers: { "content-type": "application/json" }, body: Buffer.from(JSON.stringify(request)) };
      expect((await post(sidecar.ready.web, sent, "/onceward.v1.InboxService/Enqueue")).text).toContain("ACCEPTED");
    }
    await eventually(() => expect(wrong.received.length).toBeGreaterThan(2));
    configure(right);
    await eventually(() => expect(right.ids()).toEqual(["c", "a", "b"]));
    expect(new Set(wrong.ids())).toEqual(new Set(["c"]));
    for (const { body, headers } of right.received) {
      expect(new Webhook(TARGET_SECRETS.FIRST).verify(body, headers as Record<string, string>)).toHaveProperty("id");
    }
    sidecar.signal("SIGKILL");
  });
});
