import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { afterEach, describe, expect, it, vi } from "vitest";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { openOtlpExport } from "../../src/telemetry/otlp/open.ts";
import { readOtlpSettings } from "../../src/telemetry/otlp/settings.ts";
import type { Client } from "../support/grpc.ts";
import { times } from "../support/times.ts";
import { secretAddress, sidecars } from "../support/traced.ts";

/**
 * Number of spans, and the allowed growth of the heap in bytes. If the spans were kept, they would take a hundred
 * megabytes.
 */
const SPANS = 100_000;
const GROWTH_MAX = 30 * 1024 * 1024;
const CALLS = 250;

const { start, close } = sidecars();
const servers: Array<() => void> = [];
afterEach(async () => {
  vi.unstubAllEnvs();
  await close();
  for (const stop of servers.splice(0)) stop();
});

async function listening(server: Server): Promise<string> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => sockets.add(socket));
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  servers.push(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const COLLECTORS = {
  /** Accepts connections and data, and never responds. */
  hangs: () => listening(createServer((socket) => socket.resume())),
  /** An address without a server. */
  "is down": async () => {
    const url = await listening(createServer());
    for (const stop of servers.splice(0)) stop();
    return url;
  },
  /** Closes every connection immediately. */
  "drops connections": () => listening(createServer((socket) => socket.destroy())),
  /** Responds to every request with an error. */
  "returns 503": () => listening(createHttpServer((_, response) => response.writeHead(503).end())),
  /** Responds after two seconds. */
  "is slow": () =>
    listening(createHttpServer((_, response) => void setTimeout(() => response.writeHead(200).end(), 2000))),
} as const;

/** Sends calls that create two spans each, and checks that all succeed. */
async function calls(client: Client, count: number): Promise<void> {
  const responses = await times(count, () => client.get({ address: secretAddress() }));
  expect(responses.every(({ found }) => !found)).toBe(true);
}

describe.each(Object.keys(COLLECTORS) as (keyof typeof COLLECTORS)[])("an OpenTelemetry collector that %s", (kind) => {
  it.each(["http/protobuf", "grpc"])("neither fails calls nor delays shutdown, over %s", async (protocol) => {
    const { client, sidecar } = await start({
      OTEL_EXPORTER_OTLP_ENDPOINT: await COLLECTORS[kind](),
      OTEL_EXPORTER_OTLP_PROTOCOL: protocol,
      // If the process waited for these timeouts, the test would not end.
      OTEL_EXPORTER_OTLP_TIMEOUT: "3600000",
      OTEL_BSP_EXPORT_TIMEOUT: "3600000",
      // The calls create twice as many spans as the queue holds.
      OTEL_BSP_MAX_QUEUE_SIZE: String(CALLS),
      OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "16",
      OTEL_METRIC_EXPORT_INTERVAL: "100",
      OTEL_METRIC_EXPORT_TIMEOUT: "100",
    });
    await calls(client, CALLS);
    sidecar.signal("SIGTERM");
    expect(await sidecar.exited).toEqual({ code: 0, signal: null });
    expect(sidecar.stdout().split("\n").length).toBeLessThan(20);
  });
});

describe("the exporter to an OpenTelemetry collector that hangs", () => {
  /** Growth of the heap after many spans have ended and garbage was collected, in bytes. */
  async function growth(environment: Readonly<Record<string, string>>): Promise<number> {
    vi.stubEnv("OTEL_EXPORTER_OTLP_ENDPOINT", await COLLECTORS.hangs());
    const about = { version: "0", clock: systemClock, logger: silentLogger };
    const asked = readOtlpSettings({ ...environment, OTEL_TRACES_EXPORTER: "otlp" });
    const { tracer, close: closeExport } = await openOtlpExport({ ...about, settings: asked });
    const before = heapBytes();
    for (let count = 0; count < SPANS; count++) {
      const span = tracer?.start({ name: "call", traceparent: "", tracestate: "", attributes: { "rpc.method": "m" } });
      span?.set({ "onceward.namespace": `payments-${count}`, "onceward.outcome": "started" });
      span?.end();
      // Let the exporter run, as it would between calls.
      if (count % 1000 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    const grown = heapBytes() - before;
    await closeExport();
    return grown;
  }

  function heapBytes(): number {
    setFlagsFromString("--expose-gc");
    runInNewContext("gc")();
    return process.memoryUsage().heapUsed;
  }

  it("uses bounded memory, because its queue of spans has a size limit", async () => {
    expect(await growth({})).toBeLessThan(GROWTH_MAX);
    expect(await growth({ OTEL_BSP_MAX_QUEUE_SIZE: "1000000" })).toBeGreaterThan(2 * GROWTH_MAX);
  });
});
