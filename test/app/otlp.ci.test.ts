import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { uniqueId } from "../../src/base/random.ts";
import { CERTIFICATE } from "../support/certificates.ts";
import { eventually } from "../support/eventually.ts";
import { type Receiver, startReceiver } from "../support/otlp-receiver.ts";
import { freshFolder } from "../support/sidecar.ts";
import { openTlsFront } from "../support/tls-front.ts";
import { secretAddress as address, SECRET, SERVICE, sidecars } from "../support/traced.ts";

const LONG_WAIT = { timeout: 25_000 };

let receiver: Receiver;
beforeAll(async () => {
  receiver = await startReceiver();
});
afterAll(() => receiver.stop());
const { start, close } = sidecars();
afterEach(close);

describe("OTLP metrics", () => {
  it.each(["grpc", "http/protobuf", "http/json"])("match the Prometheus metrics, over %s", async (protocol) => {
    const endpoint = protocol === "grpc" ? receiver.grpcUrl : receiver.httpUrl;
    const given = { OTEL_EXPORTER_OTLP_ENDPOINT: endpoint, OTEL_EXPORTER_OTLP_PROTOCOL: protocol };
    const { client, sidecar } = await start({
      ...given,
      OTEL_METRIC_EXPORT_INTERVAL: "200",
      OTEL_METRIC_EXPORT_TIMEOUT: "200",
    });
    const namespace = `ns-${uniqueId()
      .toLowerCase()
      .replaceAll(/[^a-z0-9]/g, "")}`;
    for (const key of ["a", "a", "b"]) await client.begin({ address: { ...address(), namespace, key } });
    const of = (name: string) =>
      receiver.metrics.get(name)?.points.filter(({ attributes }) => attributes["onceward.namespace"] === namespace);
    // Sums the points of all attribute combinations in this namespace.
    const total = (name: string) => of(name)?.reduce((sum, { value }) => sum + value, 0);
    await eventually(() => total("onceward.calls") === 3, LONG_WAIT);
    expect(of("onceward.calls")?.filter(({ value }) => value > 0)).toEqual([
      {
        attributes: { "onceward.namespace": namespace, "onceward.call": "Begin", "onceward.outcome": "started" },
        value: 2,
      },
      {
        attributes: { "onceward.namespace": namespace, "onceward.call": "Begin", "onceward.outcome": "in_progress" },
        value: 1,
      },
    ]);
    expect(receiver.metrics.get("rpc.server.call.duration")).toMatchObject({
      unit: "s",
      points: [{ attributes: { "rpc.method": `${SERVICE}/Begin`, "rpc.status_code": "OK" }, value: 3 }],
    });
    expect(receiver.metrics.get("onceward.in_flight_calls")?.points).toEqual([{ attributes: {}, value: 0 }]);
    const scraped = await (await fetch(`http://${sidecar.ready.ops}/metrics`)).text();
    expect(scraped).toContain(
      `onceward_namespace="${namespace}",onceward_call="Begin",onceward_outcome="started"} 2\n`,
    );
  });
});

describe("a TLS collector at an IP address", () => {
  const folder = freshFolder();
  afterAll(() => folder.remove());

  it("receives spans over gRPC", async () => {
    const front = await openTlsFront("127.0.0.1", receiver.grpcUrl.replace("http://", ""));
    const certificate = join(folder.path, "certificate.pem");
    writeFileSync(certificate, CERTIFICATE);
    const [spans, service] = [receiver.spans.length, uniqueId()];
    const { client } = await start({
      OTEL_EXPORTER_OTLP_ENDPOINT: `https://127.0.0.1:${front.port}`,
      OTEL_EXPORTER_OTLP_CERTIFICATE: certificate,
      OTEL_EXPORTER_OTLP_PROTOCOL: "grpc",
      OTEL_METRIC_EXPORT_INTERVAL: "200",
      OTEL_METRIC_EXPORT_TIMEOUT: "200",
      OTEL_BSP_SCHEDULE_DELAY: "100",
      OTEL_SERVICE_NAME: service,
    });
    await client.begin({ address: address() });
    await eventually(() => receiver.spans.length > spans, LONG_WAIT);
    expect(receiver.spans.at(-1)?.resource).toMatchObject({ "service.name": service });
    front.close();
  });
});

describe("OpenTelemetry's SDK", () => {
  /** Reports on stderr when an OpenTelemetry package is loaded. */
  const SPY = `data:text/javascript,${encodeURIComponent(
    `import { registerHooks } from "node:module";
     registerHooks({ resolve(name, context, next) {
       if (name.startsWith("@opentelemetry/")) console.error("LOADED " + name);
       return next(name, context);
     } });`,
  )}`;
  const MAIN = new URL("../../src/main.ts", import.meta.url).pathname;

  it.each([
    [{}, false],
    [{ OTEL_TRACES_SAMPLER: "always_on", OTEL_SERVICE_NAME: "x" }, false],
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: "http://127.0.0.1:1", OTEL_SDK_DISABLED: "true" }, false],
    [{ OTEL_TRACES_EXPORTER: "none", OTEL_METRICS_EXPORTER: "none" }, false],
    [{ OTEL_TRACES_EXPORTER: "otlp" }, true],
    [{ OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: "http://127.0.0.1:1" }, true],
  ] as const)("is loaded only if an export is configured: %j (loaded: %s)", async (env, loaded) => {
    const commandLine = [process.execPath, "--import", SPY, MAIN, "serve"] as const;
    const { sidecar } = await start(env, "embedded", commandLine);
    sidecar.signal("SIGTERM");
    await sidecar.exited;
    expect(sidecar.stderr().includes("LOADED @opentelemetry/")).toBe(loaded);
  });

  it.each(["grpc", "http/protobuf"])("accepts uppercase values and skips an invalid header: %s", async (protocol) => {
    const { sidecar, client } = await start({
      ...{ OTEL_EXPORTER_OTLP_PROTOCOL: protocol.toUpperCase(), OTEL_METRICS_EXPORTER: "NONE" },
      OTEL_EXPORTER_OTLP_ENDPOINT: protocol === "grpc" ? receiver.grpcUrl : receiver.httpUrl,
      ...{ OTEL_EXPORTER_OTLP_COMPRESSION: "GZIP", OTEL_EXPORTER_OTLP_TIMEOUT: "0" },
      ...{ OTEL_EXPORTER_OTLP_HEADERS: "no header=x,tenant=a%20b", OTEL_RESOURCE_ATTRIBUTES: `run=${protocol}%3D1` },
    });
    await client.begin({ address: address() });
    const own = () => receiver.spans.find(({ resource }) => resource.run === `${protocol}=1`);
    await eventually(() => own() !== undefined, LONG_WAIT);
    expect(receiver.headers()).toMatchObject({ tenant: "a b" });
    expect(own()?.resource).toMatchObject({ "service.name": "onceward" });
    expect(sidecar.stdout()).toContain("OTEL_EXPORTER_OTLP_HEADERS: entry 1 is not a percent-encoded header=value");
    expect(sidecar.stdout()).not.toContain("telemetry export failed");
  });

  it("logs the reason for which a collector rejects some spans", async ({ onTestFinished }) => {
    const partialSuccess = { rejectedSpans: 1, errorMessage: "the tenant is over its quota" };
    const collector = createServer((request, response) =>
      request.resume().on("end", () => response.end(JSON.stringify({ partialSuccess }))),
    ).listen(0, "127.0.0.1");
    onTestFinished(() => collector.close().closeAllConnections());
    await once(collector, "listening");
    const { sidecar, client } = await start({
      OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `http://127.0.0.1:${(collector.address() as AddressInfo).port}/v1/traces`,
      OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
    });
    await client.begin({ address: address() });
    await expect.poll(sidecar.stdout).toContain("the tenant is over its quota");
  });

  it("is not started if the endpoint is not a URL, which is logged once", async () => {
    const { sidecar } = await start({ OTEL_EXPORTER_OTLP_ENDPOINT: "collector:4318" });
    const warning = "OTEL_EXPORTER_OTLP_ENDPOINT=collector:4318 is not a URL: write http://collector:4318";
    await eventually(() => sidecar.stdout().includes(warning), LONG_WAIT); // it follows the ready line
    expect(sidecar.stdout().split(warning)).toHaveLength(2);
    expect(sidecar.stdout()).not.toContain("telemetry");
  });

  it("logs spans and metrics with the console exporter, without keys", async () => {
    const { sidecar, client } = await start({
      ...{ OTEL_TRACES_EXPORTER: "console", OTEL_METRICS_EXPORTER: "console", OTEL_METRIC_EXPORT_INTERVAL: "200" },
    });
    await client.begin({ address: address() });
    const lines = () => sidecar.stdout().split("\n").slice(0, -1);
    const logLine = (msg: string, name: string) =>
      lines()
        .map((line) => JSON.parse(line))
        .find((line) => line.msg === msg && line.name === name) ?? false;
    expect(await eventually(() => logLine("a span", `${SERVICE}/Begin`), LONG_WAIT)).toMatchObject({
      ...{ kind: "server", failed: false, attributes: { "onceward.outcome": "started" } },
    });
    expect(await eventually(() => logLine("a metric", "onceward.starts"), LONG_WAIT)).toMatchObject({
      kind: "sum",
      unit: "{attempt}",
    });
    expect(sidecar.stdout()).not.toContain(SECRET);
  });

  it("logs unsupported settings, and the sidecar still serves", async () => {
    const { sidecar, client } = await start({
      OTEL_TRACES_EXPORTER: "zipkin",
      OTEL_METRICS_EXPORTER: "otlp",
      OTEL_EXPORTER_OTLP_PROTOCOL: "carrier-pigeon",
      OTEL_EXPORTER_OTLP_ENDPOINT: receiver.httpUrl,
    });
    expect(await client.begin({ address: address() })).toMatchObject({ outcome: "STARTED" });
    expect(sidecar.stdout()).toContain("OTEL_TRACES_EXPORTER=zipkin");
    expect(sidecar.stdout()).toContain("carrier-pigeon");
  });
});
