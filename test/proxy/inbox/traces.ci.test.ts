/** How a delivery is connected to the trace of the request that brought its event. */
import { afterAll, expect, it, type TestContext } from "vitest";
import { startReceiver } from "../../support/otlp-receiver.ts";
import { killAll, startProcess } from "../../support/sidecar.ts";
import { trace } from "../../support/traced.ts";
import type { Sent } from "../../support/webhook-senders.ts";
import { event, eventually, openReceiver, post, prepareSidecar } from "./lab.ts";

afterAll(killAll);

/** A sidecar with a topic and a webhook, which both deliver to one `url` target. */
async function open(context: TestContext, variables: Readonly<Record<string, string>>) {
  const [collector, target] = [await startReceiver(), await openReceiver(context)];
  context.onTestFinished(() => collector.stop());
  const { environment } = await prepareSidecar(context, undefined, {
    webhook: { targets: ["audit"] },
    targets: { audit: { url: target.url, sign: "none" } },
    file: { topics: [{ name: "orders", namespace: "shop", targets: ["audit"] }] },
  });
  const sidecar = await startProcess({
    ...{ ...environment, ONCEWARD_WEB_LISTEN: "127.0.0.1:0", OTEL_BSP_SCHEDULE_DELAY: "50" },
    ...{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `${collector.httpUrl}/v1/traces`, ...variables },
  });
  context.onTestFinished(() => void sidecar.signal("SIGKILL"));
  const enqueue = (key: string, metadata: Sent["headers"]) => {
    const body = Buffer.from(
      JSON.stringify({ namespace: "shop", topic: "orders", key, body: btoa(`{"id":"${key}"}`) }),
    );
    const headers = { "content-type": "application/json", ...metadata };
    return post(sidecar.ready.web, { headers, body }, "/onceward.v1.InboxService/Enqueue");
  };
  return {
    collector,
    senders: {
      enqueue,
      webhook: (key: string, metadata: Sent["headers"]) => post(sidecar.ready.http, event(key, {}, metadata)),
    },
    traceparentOf: (key: string) =>
      eventually(() => (target.received.find(({ id }) => id === key) ?? expect.unreachable()).headers.traceparent),
  };
}

it("samples a delivery like its event's request, and forwards an unsampled context", async (context) => {
  const { collector, senders, traceparentOf } = await open(context, { OTEL_TRACES_SAMPLER: "parentbased_always_off" });
  for (const [name, send] of Object.entries(senders)) {
    const [sampled, unsampled] = [trace(), trace("00")];
    await send(`${name}-sampled`, sampled.metadata);
    await send(`${name}-unsampled`, unsampled.metadata);
    await send(`${name}-untraced`, {});
    const span = await eventually(
      () => collector.spans.find(({ links }) => links[0]?.traceId === sampled.traceId) ?? expect.unreachable(),
    );
    expect(span.name).toBe("onceward.inbox.deliver");
    expect(await traceparentOf(`${name}-sampled`)).toBe(`00-${span.traceId}-${span.spanId}-01`);
    expect(await traceparentOf(`${name}-unsampled`)).toBe(unsampled.metadata.traceparent);
    expect(await traceparentOf(`${name}-untraced`)).toBeUndefined();
  }
  await senders.enqueue("enqueue-sampled", trace().metadata);
  const enqueues = () => collector.spans.filter(({ name }) => name.endsWith("/Enqueue"));
  await eventually(() =>
    expect(enqueues().map(({ attributes }) => attributes)).toMatchObject([
      { "onceward.namespace": "shop", "onceward.inbox.source": "orders", "onceward.outcome": "accepted" },
      { "onceward.namespace": "shop", "onceward.outcome": "duplicate" },
    ]),
  );
});

it.for([
  [{ OTEL_TRACES_EXPORTER: "none" }, true],
  [{ OTEL_TRACES_EXPORTER: "none", OTEL_PROPAGATORS: "none" }, false],
  [{ OTEL_PROPAGATORS: "none" }, false],
] as const)("with %j, forwards the context: %s", async ([variables, isForwarded], context) => {
  const { senders, traceparentOf } = await open(context, variables);
  for (const [name, send] of Object.entries(senders)) {
    const { metadata } = trace();
    await send(name, metadata);
    expect(await traceparentOf(name)).toBe(isForwarded ? metadata.traceparent : undefined);
  }
});
