import { describe, expect, it } from "vitest";
import type { Environment } from "../../src/config/load.ts";
import { readOtlpSettings } from "../../src/telemetry/otlp/settings.ts";

const URL = "http://collector:4318";
const OTLP = { OTEL_EXPORTER_OTLP_ENDPOINT: URL } as const;

/** The settings that follow from an environment with an endpoint. */
function read(environment: Environment) {
  const { traces, metrics, ...rest } = readOtlpSettings({ ...OTLP, ...environment });
  const sent = { ...traces?.otlp?.variables, ...metrics?.otlp?.variables };
  /** The value that the SDK's exporter finds. */
  const found = (signal: "TRACES" | "METRICS", form: string) => sent[`OTEL_EXPORTER_OTLP_${signal}_${form}`];
  return { traces, metrics, found, ...rest };
}

describe("the standard variables", () => {
  it("have the specification's defaults, whether they are absent or empty", () => {
    const names = ["TRACES_SAMPLER", "BSP_MAX_QUEUE_SIZE", "METRIC_EXPORT_INTERVAL", "EXPORTER_OTLP_PROTOCOL"];
    const empty = Object.fromEntries([...names, "SDK_DISABLED", "PROPAGATORS"].map((name) => [`OTEL_${name}`, " "]));
    for (const { traces, metrics, ignored } of [read({}), read(empty)]) {
      expect(traces).toMatchObject({
        ...{ console: false, propagated: true, otlp: { protocol: "http/protobuf" } },
        sampling: { byParent: true, ratio: 1 },
        batches: {
          maxQueueSize: 2048,
          maxExportBatchSize: 512,
          scheduledDelayMillis: 5000,
          exportTimeoutMillis: 30_000,
        },
        limits: { attributeCountLimit: 128, attributeValueLengthLimit: Number.POSITIVE_INFINITY, linkCountLimit: 128 },
      });
      expect(metrics).toMatchObject({ temporality: "cumulative", intervalMs: 60_000, timeoutMs: 30_000 });
      expect(ignored).toEqual([]);
    }
  });

  it("take words in any letter case", () => {
    const { traces, metrics, found, ignored } = read({
      ...{ OTEL_TRACES_EXPORTER: "OTLP", OTEL_METRICS_EXPORTER: "Otlp,Prometheus", OTEL_PROPAGATORS: "TraceContext" },
      ...{ OTEL_EXPORTER_OTLP_PROTOCOL: "HTTP/JSON", OTEL_EXPORTER_OTLP_METRICS_PROTOCOL: "gRPC" },
      ...{ OTEL_EXPORTER_OTLP_COMPRESSION: "GZip", OTEL_TRACES_SAMPLER: "Always_Off", OTEL_SDK_DISABLED: "False" },
      OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE: "LowMemory",
    });
    expect(traces).toMatchObject({ otlp: { protocol: "http/json" }, sampling: { byParent: false, ratio: 0 } });
    expect(metrics).toMatchObject({ otlp: { protocol: "grpc" }, temporality: "lowmemory" });
    expect([found("TRACES", "COMPRESSION"), found("METRICS", "COMPRESSION")]).toEqual(["gzip", "gzip"]);
    expect(ignored).toEqual([]);
  });

  it.each([
    [
      { OTEL_TRACES_SAMPLER: "jaeger_remote" },
      "OTEL_TRACES_SAMPLER=jaeger_remote is not known: parentbased_always_on is used",
    ],
    [{ OTEL_TRACES_EXPORTER: "zipkin" }, "OTEL_TRACES_EXPORTER=zipkin is not known: otlp is used"],
    [{ OTEL_METRICS_EXPORTER: "otlp,statsd" }, "OTEL_METRICS_EXPORTER=statsd is not known: otlp is used"],
    [{ OTEL_PROPAGATORS: "b3" }, "OTEL_PROPAGATORS=b3 is not known: tracecontext,baggage is used"],
    [{ OTEL_EXPORTER_OTLP_PROTOCOL: "udp" }, "OTEL_EXPORTER_OTLP_PROTOCOL=udp is not known: http/protobuf is used"],
    [{ OTEL_EXPORTER_OTLP_COMPRESSION: "zstd" }, "OTEL_EXPORTER_OTLP_COMPRESSION=zstd is not known: none is used"],
    [{ OTEL_SDK_DISABLED: "1" }, "OTEL_SDK_DISABLED=1 is not known: false is used"],
    [
      { OTEL_METRICS_EXEMPLAR_FILTER: "trace_based" },
      "OTEL_METRICS_EXEMPLAR_FILTER=trace_based is not known: always_off is used",
    ],
    [{ OTEL_LOGS_EXPORTER: "otlp" }, "OTEL_LOGS_EXPORTER is not supported: the log goes to stdout"],
    [
      { OTEL_METRIC_EXPORT_INTERVAL: "10s" },
      "OTEL_METRIC_EXPORT_INTERVAL=10s is not a whole number from 1 to 2147483647: 60000 is used",
    ],
    [
      { OTEL_BSP_SCHEDULE_DELAY: "-1" },
      "OTEL_BSP_SCHEDULE_DELAY=-1 is not a whole number from 0 to 2147483647: 5000 is used",
    ],
    [
      { OTEL_BSP_MAX_QUEUE_SIZE: "0" },
      "OTEL_BSP_MAX_QUEUE_SIZE=0 is not a whole number from 1 to 2147483647: 2048 is used",
    ],
    [
      { OTEL_TRACES_SAMPLER: "traceidratio", OTEL_TRACES_SAMPLER_ARG: "1%" },
      "OTEL_TRACES_SAMPLER_ARG=1% is not a ratio from 0 to 1: 1 is used",
    ],
    [
      { OTEL_TRACES_SAMPLER_ARG: "0.01" },
      "OTEL_TRACES_SAMPLER_ARG=0.01 is not used: OTEL_TRACES_SAMPLER is parentbased_always_on",
    ],
    [
      { OTEL_EXPORTER_OTLP_CERTIFICATE: "/no/such.pem" },
      expect.stringMatching(/^OTEL_EXPORTER_OTLP_CERTIFICATE=\/no\/such.pem cannot be read: ENOENT/),
    ],
    [{ OTEL_CONFIG_FILE: "otel.yaml" }, "OTEL_CONFIG_FILE is not supported: use the other OTEL_* variables"],
    [
      { OTEL_BLRP_SCHEDULE_DELAY: "1", OTEL_EXPORTER_OTLP_LOGS_ENDPOINT: URL },
      "OTEL_BLRP_SCHEDULE_DELAY,OTEL_EXPORTER_OTLP_LOGS_ENDPOINT is not supported: the log goes to stdout",
    ],
    [{ OTEL_EXPORTER_OTLP_ENPOINT: URL }, "OTEL_EXPORTER_OTLP_ENPOINT is not supported"],
  ])("that cannot be followed are told, by name: %j", (environment, told) => {
    const { traces, metrics, ignored } = read(environment);
    expect(ignored).toEqual([told]);
    expect([traces, metrics]).not.toContain(undefined);
  });

  it("ask for nothing by none", () => {
    const { traces, ignored } = read({ OTEL_LOGS_EXPORTER: "None", OTEL_PROPAGATORS: "none" });
    expect([traces?.propagated, ignored]).toEqual([false, []]);
  });

  it("are none of them what Kubernetes says of a service that is called otel-traces", () => {
    const service = { OTEL_TRACES_SERVICE_HOST: "10.0.0.1", OTEL_TRACES_PORT_4317_TCP_ADDR: "10.0.0.1" };
    expect(read({ ...service, OTEL_TRACES_PORT: "tcp://10.0.0.1:4317" }).ignored).toEqual([]);
  });

  it("turn everything off, whatever else they say", () => {
    const off = read({ OTEL_SDK_DISABLED: "TRUE", OTEL_TRACES_SAMPLER: "nonsense" });
    expect(off).toMatchObject({ traces: undefined, metrics: undefined, ignored: [] });
  });
});

describe("exporters", () => {
  const names = ({ traces, metrics }: ReturnType<typeof readOtlpSettings>) =>
    [traces, metrics].map((one) => [one?.otlp && "otlp", one?.console && "console"].filter(Boolean).join());

  it.each([
    [{}, "", ""],
    [OTLP, "otlp", "otlp"],
    [{ OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: URL }, "", "otlp"],
    [{ OTEL_TRACES_EXPORTER: "otlp", OTEL_METRICS_EXPORTER: "prometheus" }, "otlp", ""],
    [{ ...OTLP, OTEL_TRACES_EXPORTER: "none", OTEL_METRICS_EXPORTER: "prometheus" }, "", ""],
    [{ OTEL_TRACES_EXPORTER: "console, otlp,otlp", OTEL_METRICS_EXPORTER: "console" }, "otlp,console", "console"],
    [{ OTEL_TRACES_EXPORTER: "jaeger" }, "", ""],
  ])("with %j: traces to %j, metrics to %j", (environment, traces, metrics) => {
    expect(names(readOtlpSettings(environment))).toEqual([traces, metrics]);
  });
});

describe("an endpoint", () => {
  it.each([
    [{}, `${URL}/v1/traces`, `${URL}/v1/metrics`],
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: `${URL}/base/` }, `${URL}/base/v1/traces`, `${URL}/base/v1/metrics`],
    [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "https://other/in" }, "https://other/in", `${URL}/v1/metrics`],
    [{ OTEL_EXPORTER_OTLP_PROTOCOL: "grpc" }, URL, URL],
    [
      { OTEL_EXPORTER_OTLP_PROTOCOL: "grpc", OTEL_EXPORTER_OTLP_ENDPOINT: "collector:4317" },
      "collector:4317",
      "collector:4317",
    ],
    [
      { OTEL_EXPORTER_OTLP_ENDPOINT: "", OTEL_TRACES_EXPORTER: "otlp", OTEL_METRICS_EXPORTER: "otlp" },
      "http://localhost:4318/v1/traces",
      "http://localhost:4318/v1/metrics",
    ],
  ])("of %j is where traces and metrics go: %s, %s", (environment, traces, metrics) => {
    const { found, ignored } = read(environment);
    expect([found("TRACES", "ENDPOINT"), found("METRICS", "ENDPOINT")]).toEqual([traces, metrics]);
    expect(ignored).toEqual([]);
  });

  it.each([
    ["collector:4318", "write http://collector:4318"],
    ["localhost", "write http://localhost"],
    ["grpc://collector:4317", "write http://collector:4317"],
    ["http:/collector:4318/in", "write http://collector:4318/in"],
    ["http://", "write http://collector:4318"],
  ])("that is none is told, and nothing goes anywhere: %s", (endpoint, mend) => {
    const { traces, metrics, ignored } = read({ OTEL_EXPORTER_OTLP_ENDPOINT: endpoint });
    expect([traces, metrics]).toEqual([undefined, undefined]);
    expect(ignored).toEqual([`OTEL_EXPORTER_OTLP_ENDPOINT=${endpoint} is not a URL: ${mend}`]);
  });

  it("that is none keeps its password", () => {
    const { ignored } = read({ OTEL_EXPORTER_OTLP_ENDPOINT: "me:secret@collector:4318" });
    expect(ignored.join()).toMatch(/=…@collector:4318 is not a URL/);
  });
});

describe("what is said of one signal", () => {
  it("comes before what is said of both, and is mended by it", () => {
    const { found, metrics, ignored } = read({
      ...{ OTEL_EXPORTER_OTLP_TIMEOUT: "2000", OTEL_EXPORTER_OTLP_TRACES_TIMEOUT: "3000" },
      ...{ OTEL_EXPORTER_OTLP_COMPRESSION: "gzip", OTEL_EXPORTER_OTLP_TRACES_COMPRESSION: "none" },
      ...{ OTEL_EXPORTER_OTLP_METRICS_TIMEOUT: "soon", OTEL_EXPORTER_OTLP_METRICS_PROTOCOL: "http/json" },
    });
    expect([found("TRACES", "TIMEOUT"), found("METRICS", "TIMEOUT")]).toEqual(["3000", "2000"]);
    expect([found("TRACES", "COMPRESSION"), found("METRICS", "COMPRESSION")]).toEqual(["none", "gzip"]);
    expect(metrics?.otlp?.protocol).toBe("http/json");
    expect(ignored).toEqual([expect.stringMatching(/^OTEL_EXPORTER_OTLP_METRICS_TIMEOUT=soon .*: 2000 is used$/)]);
  });

  it("is added to the headers of both", () => {
    const { found, ignored } = read({
      OTEL_EXPORTER_OTLP_HEADERS: "Authorization=Basic%20YTpi, tenant = a%2Cb ,",
      OTEL_EXPORTER_OTLP_TRACES_HEADERS: "tenant=c=d",
    });
    expect(found("TRACES", "HEADERS")).toBe("authorization=Basic%20YTpi,tenant=c%3Dd");
    expect(found("METRICS", "HEADERS")).toBe("authorization=Basic%20YTpi,tenant=a%2Cb");
    expect(ignored).toEqual([]);
  });

  it.each(["secret", "key=100%secret", "my key=secret", "key=", "key-bin=secret", "key=secr%C3%A9t"])(
    "leaves a header out that is none, and does not tell its value: %s",
    (header) => {
      const { found, ignored } = read({ OTEL_EXPORTER_OTLP_HEADERS: `a=b,${header}` });
      expect(found("TRACES", "HEADERS")).toBe("a=b");
      expect(ignored).toEqual([
        "OTEL_EXPORTER_OTLP_HEADERS: entry 2 is not a percent-encoded header=value: it is not sent",
      ]);
    },
  );
});

describe("numbers", () => {
  it("fit each other, as the SDK wants them to", () => {
    const { traces, metrics } = read({
      ...{ OTEL_METRIC_EXPORT_INTERVAL: "10000", OTEL_METRIC_EXPORT_TIMEOUT: "30000" },
      ...{ OTEL_BSP_MAX_QUEUE_SIZE: "100", OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "200" },
    });
    expect(metrics).toMatchObject({ intervalMs: 10_000, timeoutMs: 10_000 });
    expect(traces?.batches).toMatchObject({ maxQueueSize: 100, maxExportBatchSize: 100 });
  });

  it("of 0 are no limit for what may take its time, and nothing for what is counted", () => {
    const { traces, metrics, found, ignored } = read({
      ...{ OTEL_EXPORTER_OTLP_TIMEOUT: "0", OTEL_BSP_EXPORT_TIMEOUT: "0", OTEL_METRIC_EXPORT_TIMEOUT: "0" },
      ...{ OTEL_SPAN_LINK_COUNT_LIMIT: "0", OTEL_BSP_SCHEDULE_DELAY: "0" },
    });
    const day = 86_400_000;
    expect([found("TRACES", "TIMEOUT"), traces?.batches.exportTimeoutMillis]).toEqual([String(day), day]);
    expect(metrics?.timeoutMs).toBe(60_000);
    expect([traces?.limits.linkCountLimit, traces?.batches.scheduledDelayMillis]).toEqual([0, 0]);
    expect(ignored).toEqual([]);
  });

  it("limit spans by their own variables before those of all attributes", () => {
    const { traces } = read({
      ...{ OTEL_ATTRIBUTE_COUNT_LIMIT: "10", OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT: "20" },
      ...{ OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT: "30", OTEL_SPAN_EVENT_COUNT_LIMIT: "40" },
    });
    expect(traces?.limits).toEqual({
      ...{ attributeCountLimit: 20, attributePerEventCountLimit: 10, attributePerLinkCountLimit: 10 },
      ...{ attributeValueLengthLimit: 30, eventCountLimit: 40, linkCountLimit: 128 },
    });
  });
});

describe("attributes of the resource", () => {
  it("are percent-decoded, and the service's own variable wins", () => {
    const attributes = "service.name=a, team=pay%2Cments%20%3D%C3%BC,empty=";
    const { resource, ignored } = read({ OTEL_RESOURCE_ATTRIBUTES: attributes, OTEL_SERVICE_NAME: " till " });
    expect(resource).toEqual({ "service.name": "till", team: "pay,ments =ü", empty: "" });
    expect(ignored).toEqual([]);
  });

  it.each(["b", "b=c=d", "=c", "b=100%"])("are dropped as a whole where one is wrong, which is told: %s", (wrong) => {
    const { resource, ignored } = read({ OTEL_RESOURCE_ATTRIBUTES: `a=1,${wrong}`, OTEL_SERVICE_NAME: "till" });
    expect(resource).toEqual({ "service.name": "till" });
    expect(ignored).toEqual([expect.stringMatching(`^OTEL_RESOURCE_ATTRIBUTES: ${wrong} is not key=value`)]);
  });
});
