import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { eventually } from "../support/eventually.ts";
import { type ReceivedSpan, type Receiver, startReceiver } from "../support/otlp-receiver.ts";
import { openSession } from "../support/session.ts";
import { secretAddress as address, CALLER_SPAN, SECRET, SERVICE, sidecars, trace } from "../support/traced.ts";

const LONG_WAIT = { timeout: 25_000 };

let receiver: Receiver;
beforeAll(async () => {
  receiver = await startReceiver();
});
afterAll(() => receiver.stop());
const { start, close } = sidecars();
afterEach(close);

async function spansOf(traceId: string, count: number): Promise<readonly ReceivedSpan[]> {
  const found = () => receiver.spans.filter((span) => span.traceId === traceId);
  await eventually(() => found().length >= count, LONG_WAIT);
  return found();
}

async function serverSpanOf(traceId: string): Promise<ReceivedSpan> {
  const span = (await spansOf(traceId, 1)).find(({ kind }) => kind === "server");
  if (span !== undefined) return span;
  await eventually(() => receiver.spans.some((one) => one.traceId === traceId && one.kind === "server"), LONG_WAIT);
  return serverSpanOf(traceId);
}

const linkTo = ({ traceId, spanId }: ReceivedSpan, outcome: string) => ({
  ...{ traceId, spanId },
  attributes: { "onceward.link.type": "first_attempt", "onceward.outcome": outcome },
});

describe.each([
  ["embedded", "http/protobuf"],
  ["redis", "grpc"],
] as const)("traces of a sidecar on %s, over %s", (store, protocol) => {
  it("link a duplicate, a takeover, a Get and a Complete with an old token to the first attempt's span", async () => {
    const endpoint = protocol === "grpc" ? receiver.grpcUrl : receiver.httpUrl;
    const given = { OTEL_EXPORTER_OTLP_ENDPOINT: endpoint, OTEL_EXPORTER_OTLP_PROTOCOL: protocol };
    const { client } = await start({ ...given, OTEL_METRICS_EXPORTER: "none" }, store);
    const at = address();
    const effect = { address: at, owner: SECRET, fingerprint: { payload: Buffer.from(SECRET) } };
    const [first, duplicate, waiter, end] = [trace(), trace(), trace(), trace()];
    const [replay, get, lapsing, takeover, zombie] = [trace(), trace(), trace(), trace(), trace()];
    const started = await client.begin({ ...effect, leaseMs: 60_000 }, first);
    expect(await client.begin(effect, duplicate)).toMatchObject({ outcome: "IN_PROGRESS" });
    const waiting = client.begin({ ...effect, waitMs: 10_000 }, waiter);
    await eventually(async () => (await client.getStats({})).waiters === 1, LONG_WAIT);
    const result = { body: Buffer.from(SECRET), metadata: { card: SECRET } };
    const completing = (fencingToken = "0") => ({ address: at, kind: "SUCCEEDED", result, fencingToken }) as const;
    await client.complete(completing(started.attempt?.fencingToken), end);
    expect(await waiting).toMatchObject({ outcome: "REPLAY" });
    expect(await client.begin(effect, replay)).toMatchObject({ outcome: "REPLAY" });
    await client.get({ address: at }, get);
    const crashing = { ...effect, address: address(), lapsePolicy: "TAKE_OVER" } as const;
    const dying = await client.begin({ ...crashing, leaseMs: 100 }, lapsing);
    const second = await client.begin({ ...crashing, leaseMs: 60_000, waitMs: 20_000 }, takeover);
    expect(second.attempt).toMatchObject({ number: 2, takeover: true });
    const late = { ...completing(dying.attempt?.fencingToken), address: crashing.address };
    expect(await client.complete(late, zombie)).toMatchObject({ outcome: "FENCED" });

    const origin = await serverSpanOf(first.traceId);
    const lapsed = await serverSpanOf(lapsing.traceId);
    const named = { "onceward.namespace": "payments", "onceward.operation": "charge" };
    const rpc = (name: string) => ({ "rpc.system.name": "grpc", "rpc.method": `${SERVICE}/${name}` });
    const ok = { "rpc.status_code": "OK" };
    expect(origin).toMatchObject({
      ...{ name: `${SERVICE}/Begin`, kind: "server", parentId: CALLER_SPAN, links: [], failed: false },
      attributes: { ...named, ...rpc("Begin"), ...ok, "onceward.outcome": "started", "onceward.attempt": 1 },
      resource: { "service.name": "onceward", "service.version": expect.stringMatching(/^\d/) },
    });
    expect(await serverSpanOf(duplicate.traceId)).toMatchObject({
      attributes: { ...named, "onceward.outcome": "in_progress", "onceward.attempt": 1 },
      links: [linkTo(origin, "in_progress")],
    });
    expect(await serverSpanOf(takeover.traceId)).toMatchObject({
      attributes: { "onceward.outcome": "started", "onceward.attempt": 2, "onceward.takeover": true },
      links: [linkTo(lapsed, "started")],
    });
    expect(await serverSpanOf(zombie.traceId)).toMatchObject({
      ...{ name: `${SERVICE}/Complete`, attributes: { ...rpc("Complete"), "onceward.outcome": "fenced" } },
      links: [linkTo(lapsed, "fenced")],
    });
    expect(await serverSpanOf(end.traceId)).toMatchObject({
      attributes: { "onceward.outcome": "stored", "onceward.attempt": 1, "onceward.late": false },
      links: [],
    });
    expect(await serverSpanOf(replay.traceId)).toMatchObject({ links: [linkTo(origin, "replay")] });
    expect(await serverSpanOf(get.traceId)).toMatchObject({ name: `${SERVICE}/Get`, links: [linkTo(origin, "found")] });
    expect(await serverSpanOf(waiter.traceId)).toMatchObject({
      links: [linkTo(origin, "replay")],
      events: [
        { name: "onceward.wait.started", attributes: {} },
        { name: "onceward.wait.ended", attributes: { "onceward.wait.end": "answered" } },
      ],
    });

    const storeSpan = (await spansOf(first.traceId, 2)).find(({ kind }) => kind === "client");
    const redis = { "db.system.name": "redis", "db.operation.name": "EVALSHA" };
    expect(storeSpan).toMatchObject({
      name: "onceward.store begin",
      parentId: origin.spanId,
      links: [],
      failed: false,
    });
    expect(storeSpan?.attributes).toEqual({
      ...(store === "redis" ? redis : { "db.system.name": "leveldb" }),
      ...{ "db.stored_procedure.name": "begin", "onceward.shard": "main" },
    });
    expect((await client.get({ address: at })).record?.traceparent).toBe(`00-${origin.traceId}-${origin.spanId}-01`);
    expect(receiver.raw().includes(SECRET)).toBe(false);
    expect(receiver.raw().includes("payments")).toBe(true);
  });
});

describe("traces", () => {
  it("have one span per batch, which counts the outcomes and links to each duplicate's first attempt", async () => {
    const { client } = await start({ OTEL_EXPORTER_OTLP_ENDPOINT: receiver.httpUrl });
    const [first, batch] = [trace(), trace()];
    const known = address();
    await client.begin({ address: known }, first);
    await client.beginBatch({ items: [{ address: known }, { address: address() }, { address: known }] }, batch);
    const origin = await serverSpanOf(first.traceId);
    const span = await serverSpanOf(batch.traceId);
    expect(span.name).toBe(`${SERVICE}/BeginBatch`);
    expect(span.links).toEqual([linkTo(origin, "in_progress"), linkTo(origin, "in_progress")]);
    expect(span.attributes).toMatchObject({ "onceward.batch.size": 3 });
    expect(span.attributes["onceward.batch.outcomes"]).toEqual(expect.arrayContaining(["in_progress 2", "started 1"]));
  });

  it("have one span per call on a Session stream", async () => {
    const { client } = await start({ OTEL_EXPORTER_OTLP_ENDPOINT: receiver.httpUrl });
    const own = trace();
    const session = openSession(client, own);
    const at = address();
    await session.call({ begin: { address: at } });
    await session.call({ get: { address: at } });
    await session.halfClose();
    const spans = (await spansOf(own.traceId, 4)).filter(({ kind }) => kind === "server");
    expect(spans.map(({ name, attributes }) => [name, attributes["onceward.call"]])).toEqual([
      [`${SERVICE}/Session`, "begin"],
      [`${SERVICE}/Session`, "get"],
    ]);
    expect(spans[1]?.links).toMatchObject([{ spanId: spans[0]?.spanId }]);
  });

  it("record a failed call's error type, but no value from its request", async () => {
    const { client } = await start({ OTEL_EXPORTER_OTLP_ENDPOINT: receiver.httpUrl });
    const own = trace();
    await expect(client.begin({ address: { ...address(), namespace: `${SECRET}!` } }, own)).rejects.toThrow(
      /INVALID_ARGUMENT/,
    );
    expect(await serverSpanOf(own.traceId)).toMatchObject({
      failed: false, // it is the caller's mistake
      attributes: { "rpc.status_code": "INVALID_ARGUMENT", "error.type": "INVALID_ARGUMENT" },
    });
    expect(receiver.raw().includes(SECRET)).toBe(false);
  });

  it("have no span for an unsampled caller, but a later duplicate still links to that caller's trace", async () => {
    const { client } = await start({ OTEL_EXPORTER_OTLP_ENDPOINT: receiver.httpUrl });
    const [quiet, later] = [trace("00"), trace()];
    const at = address();
    await client.begin({ address: at }, quiet);
    await client.begin({ address: at }, later);
    expect((await serverSpanOf(later.traceId)).links).toMatchObject([{ traceId: quiet.traceId, spanId: CALLER_SPAN }]);
    expect(receiver.spans.filter(({ traceId }) => traceId === quiet.traceId)).toEqual([]);
  });

  it("are sampled according to OTEL_TRACES_SAMPLER", async () => {
    const given = { OTEL_EXPORTER_OTLP_ENDPOINT: receiver.httpUrl, OTEL_EXPORTER_OTLP_PROTOCOL: "http/json" };
    const ratio = { OTEL_TRACES_SAMPLER: "parentbased_traceidratio", OTEL_TRACES_SAMPLER_ARG: "0" };
    const { client } = await start({ ...given, ...ratio, OTEL_SERVICE_NAME: "sampled-seldom" });
    await client.begin({ address: address() });
    const asked = trace();
    await client.begin({ address: address() }, asked);
    await serverSpanOf(asked.traceId);
    const own = receiver.spans.filter(({ resource }) => resource["service.name"] === "sampled-seldom");
    expect(new Set(own.map(({ traceId }) => traceId))).toEqual(new Set([asked.traceId]));
  });

  it("are referenced by ID in a call's log line, and the log contains no idempotency key", async () => {
    const env = { OTEL_EXPORTER_OTLP_ENDPOINT: receiver.httpUrl, ONCEWARD_LOG_LEVEL: "debug" };
    const { client, sidecar } = await start(env);
    const own = trace();
    const at = address();
    await client.begin({ address: at });
    await client.begin({ address: at, owner: SECRET }, own);
    const span = await serverSpanOf(own.traceId);
    const lines = sidecar.stdout().trim().split("\n");
    const line = lines.map((text) => JSON.parse(text)).find(({ msg }) => msg === "a duplicate");
    expect(line).toMatchObject({
      ...{ level: 20, namespace: "payments", operation: "charge", outcome: "in_progress" },
      ...{ trace_id: own.traceId, span_id: span.spanId },
    });
    expect(sidecar.stdout()).not.toContain(SECRET);
  });

  it("are flushed before the process exits", async () => {
    const given = { OTEL_EXPORTER_OTLP_ENDPOINT: receiver.httpUrl, OTEL_BSP_SCHEDULE_DELAY: "3600000" };
    // The flush has one second, which on a busy machine the metrics could use up.
    const { client, sidecar } = await start({ ...given, OTEL_METRICS_EXPORTER: "none" });
    const own = trace();
    await client.begin({ address: address(), leaseMs: 100 }, own);
    expect(receiver.spans.filter(({ traceId }) => traceId === own.traceId)).toEqual([]);
    sidecar.signal("SIGTERM");
    expect(await sidecar.exited).toEqual({ code: 0, signal: null });
    expect(await spansOf(own.traceId, 2)).toHaveLength(2);
  });
});
