import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hostAndPort } from "../../src/server/listen-address.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { eventually } from "../support/eventually.ts";
import { openService, type Service } from "../support/guarded.ts";
import { type ReceivedSpan, type Receiver, startReceiver } from "../support/otlp-receiver.ts";
import { freshFolder } from "../support/sidecar.ts";
import { CALLER_SPAN, SECRET, SERVICE, sidecars, trace } from "../support/traced.ts";
import { sendNow } from "../support/webhook-lab.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";

const BOUND = { timeout: 25_000 };
const [BEGIN, COMPLETE] = [`${SERVICE}/Begin`, `${SERVICE}/Complete`];
const SETTINGS = `
http:
  routes:
    - { match: { methods: [POST], path: "/orders/{id}/refunds" }, required: true }
webhooks:
  - { path: /hooks/direct, scheme: github, secrets: "env:GITHUB_SECRET" }
  - { path: /hooks/queued, scheme: github, secrets: "env:GITHUB_SECRET", targets: [upstream] }
`;
const REFUND = "POST /orders/{id}/refunds";
const WORKLOAD = { "k8s.pod.name": "shop-0", "k8s.namespace.name": "staging" };

const folder = freshFolder();
const { start, close } = sidecars();
let receiver: Receiver;
let service: Service;
let proxy: string;

async function startProxy(env: Readonly<Record<string, string>> = {}) {
  const { sidecar } = await start({
    ...{ OTEL_EXPORTER_OTLP_ENDPOINT: receiver.httpUrl, OTEL_METRICS_EXPORTER: "none" },
    ...{ ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ...GUARD_CHOICES, ONCEWARD_HTTP_UPSTREAM: service.address },
    ...{ ONCEWARD_CONFIG: join(folder.path, "onceward.yaml"), GITHUB_SECRET: SENDER_SECRETS.github },
    ...env,
  });
  return sidecar;
}

beforeAll(async () => {
  writeFileSync(join(folder.path, "onceward.yaml"), SETTINGS);
  receiver = await startReceiver();
  service = await openService(({ headers }, response) => {
    const wanted = headers["x-respond"] ?? "201";
    if (wanted === "reset") response.destroy();
    else if (wanted !== "never") response.writeHead(Number(wanted)).end();
  });
  service.server.on("upgrade", (_, socket) => {
    socket.end("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
  });
  const attributes = Object.entries(WORKLOAD).map((pair) => pair.join("="));
  proxy = (await startProxy({ OTEL_RESOURCE_ATTRIBUTES: attributes.join() })).ready.http;
});
afterAll(async () => {
  await close();
  await Promise.all([service.close(), receiver.stop()]);
  folder.remove();
});

async function refund(headers: Readonly<Record<string, string>>, address = proxy): Promise<number> {
  const all = { authorization: `Bearer ${SECRET}`, "idempotency-key": `${SECRET}-${randomUUID()}`, ...headers };
  const url = `http://${address}/orders/${SECRET}/refunds?token=${SECRET}`;
  const response = await fetch(url, { method: "POST", headers: all, body: SECRET });
  await response.arrayBuffer();
  return response.status;
}

function sendRaw(text: string) {
  const socket = connect(hostAndPort(proxy));
  socket.write(text);
  return socket.resume();
}

/** Waits until the trace has a server span with exactly these children. */
function treeOf(traceId: string, ...names: readonly string[]) {
  return eventually(() => {
    const spans = receiver.spans.filter((span) => span.traceId === traceId);
    const [server, ...others] = spans.filter(({ kind }) => kind === "server");
    if (server === undefined) throw new Error("no server span");
    expect(others).toEqual([]);
    const children = spans.filter(({ parentId }) => parentId === server.spanId);
    expect(children.map(({ name }) => name).sort()).toEqual(names.toSorted());
    expect(JSON.stringify(spans)).not.toContain(SECRET);
    return { server, client: children.find(({ kind }) => kind === "client"), children };
  }, BOUND);
}

const statusOf = (span: ReceivedSpan | undefined) => [
  span?.attributes["http.response.status_code"],
  span?.failed && span.attributes["error.type"],
];
const upstreamHeaders = () => service.seen.at(-1)?.headers ?? {};

describe("a proxied request", () => {
  it("has a server span above Begin, the upstream call and Complete, in the client's trace", async () => {
    const { traceId, metadata } = trace();
    await refund({ ...metadata, tracestate: "shop=1" });
    const { server, client } = await treeOf(traceId, BEGIN, "POST", COMPLETE);
    expect(server).toMatchObject({ name: REFUND, parentId: CALLER_SPAN, failed: false, resource: WORKLOAD });
    expect(server.attributes).toEqual({
      ...{ "http.request.method": "POST", "http.route": "/orders/{id}/refunds", "http.response.status_code": 201 },
      ...{ "url.path": "/orders/{id}/refunds", "url.scheme": "http", "network.protocol.version": "1.1" },
    });
    expect(client?.attributes).toEqual({
      ...{ "http.request.method": "POST", "http.response.status_code": 201 },
      ...{ "server.address": "127.0.0.1", "server.port": hostAndPort(service.address).port },
      "url.full": `http://${service.address}/orders/{id}/refunds`,
    });
    expect(upstreamHeaders()).toMatchObject({
      traceparent: `00-${traceId}-${client?.spanId}-01`,
      tracestate: "shop=1",
    });
  });

  it("starts one trace if the client has no valid context", async () => {
    await refund({ traceparent: "invalid", tracestate: "shop=1" });
    const { traceparent = "", tracestate } = upstreamHeaders();
    const { server } = await treeOf(traceparent.slice(3, 35).toString(), BEGIN, "POST", COMPLETE);
    expect([server.parentId, tracestate]).toEqual(["", undefined]);
  });

  it("has no upstream call if it is replayed, and links to the first attempt", async () => {
    const [first, retry, key] = [trace(), trace(), { "idempotency-key": randomUUID() }];
    await refund({ ...first.metadata, ...key });
    await refund({ ...retry.metadata, ...key });
    const { server, children } = await treeOf(retry.traceId, BEGIN);
    expect(statusOf(server)).toEqual([201, false]);
    expect(children).toMatchObject([
      { attributes: { "onceward.outcome": "replay" }, links: [{ traceId: first.traceId }] },
    ]);
  });

  it("names the reason if it is rejected, and is not marked as failed", async () => {
    const { traceId, metadata } = trace();
    await fetch(`http://${proxy}/orders/17/refunds`, { method: "POST", headers: metadata });
    const { server } = await treeOf(traceId);
    expect(server).toMatchObject({ name: REFUND, attributes: { "onceward.http.problem": "key_missing" } });
    expect(statusOf(server)).toEqual([400, false]);
  });

  it.each([
    ["404", [404, false], [404, "404"]],
    ["500", [500, "500"], [500, "500"]],
    ["reset", [502, "502"], [undefined, "ECONNRESET"]],
  ])("is named by its method alone without a route, and records the upstream's %s", async (respond, own, upstream) => {
    const { traceId, metadata } = trace();
    await fetch(`http://${proxy}/cards/${SECRET}?${SECRET}`, { headers: { ...metadata, "x-respond": respond } });
    const { server, client } = await treeOf(traceId, "GET");
    expect([server.name, server.attributes["http.route"]]).toEqual(["GET", undefined]);
    expect([statusOf(server), statusOf(client)]).toEqual([own, upstream]);
  });

  it("ends its spans if the client disconnects, and records no credentials of an absolute URL", async () => {
    const { traceId, metadata } = trace();
    const headers = `Host: shop\r\ntraceparent: ${metadata.traceparent}\r\nx-respond: never`;
    const socket = sendRaw(`GET http://alice:${SECRET}@shop/slow;id=${SECRET} HTTP/1.1\r\n${headers}\r\n\r\n`);
    await eventually(() => upstreamHeaders().traceparent?.includes(traceId) === true, BOUND);
    socket.destroy();
    const { server, client } = await treeOf(traceId, "GET");
    expect([statusOf(server), client?.failed]).toEqual([[undefined, "aborted"], true]);
  });

  it("covers the handshake of a WebSocket", async () => {
    const { traceId, metadata } = trace();
    const headers = `Host: shop\r\ntraceparent: ${metadata.traceparent}\r\nConnection: Upgrade\r\nUpgrade: websocket`;
    await once(sendRaw(`GET /feed HTTP/1.1\r\n${headers}\r\n\r\n`), "close");
    const { server, client } = await treeOf(traceId, "GET");
    expect([...statusOf(server), ...statusOf(client)]).toEqual([101, false, 101, false]);
  });

  it("has one span if its head or its body is malformed", async () => {
    const { traceId, metadata } = trace();
    const headers = `Host: shop\r\ntraceparent: ${metadata.traceparent}\r\nTransfer-Encoding: chunked`;
    await once(sendRaw(`POST /hooks/direct HTTP/1.1\r\n${headers}\r\n\r\nzz\r\n`), "close");
    await once(sendRaw("GET / HTTP/1.1\r\nno colon\r\n\r\n"), "close");
    expect(statusOf((await treeOf(traceId)).server)).toEqual([400, false]);
    const unparsed = () => receiver.spans.filter(({ name }) => name === "HTTP").map(statusOf);
    await eventually(() => expect(unparsed()).toEqual([[400, false]]), BOUND);
  });

  it.each([
    ["/hooks/direct", "signed", 201, [BEGIN, "POST", COMPLETE]],
    ["/hooks/direct", "unsigned", 400, []],
    ["/hooks/queued", "signed", 200, ["onceward.inbox.accept"]],
  ])("is traced as a webhook to %s, %s", async (path, kind, status, children) => {
    const { traceId, metadata } = trace();
    const signed = sendNow("github", { card: SECRET }, randomUUID());
    const headers = { ...(kind === "signed" && signed.headers), ...metadata };
    await fetch(`http://${proxy}${path}?token=${SECRET}`, { method: "POST", headers, body: signed.body.toString() });
    const { server } = await treeOf(traceId, ...children);
    expect([server.name, ...statusOf(server)]).toEqual([`POST ${path}`, status, false]);
  });

  it("passes an unsampled client's context on unchanged", async () => {
    const { metadata } = trace("00");
    await refund(metadata);
    expect(upstreamHeaders()).toMatchObject(metadata);
  });

  it("is sampled as a whole, and keeps the client's headers with OTEL_PROPAGATORS=none", async () => {
    const sampling = { OTEL_TRACES_SAMPLER: "traceidratio", OTEL_TRACES_SAMPLER_ARG: "0.5" };
    const sidecar = await startProxy({ ...sampling, OTEL_PROPAGATORS: "none", OTEL_SERVICE_NAME: "half" });
    const { metadata } = trace();
    const requests = 40;
    for (let n = 0; n < requests; n++) {
      await refund(metadata, sidecar.ready.http);
      expect(upstreamHeaders()).toMatchObject(metadata);
    }
    const spans = () => receiver.spans.filter(({ resource }) => resource["service.name"] === "half");
    await eventually(() => spans().length > 0, BOUND);
    await eventually(async () => {
      const traceIds = new Set(spans().map(({ traceId }) => traceId));
      expect(traceIds.size).toBeLessThan(requests);
      for (const id of traceIds) expect((await treeOf(id, BEGIN, "POST", COMPLETE)).server.name).toBe(REFUND);
    }, BOUND);
  });
});
