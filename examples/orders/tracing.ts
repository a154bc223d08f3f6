/** The application's tracer, and a small OTLP receiver that stands in for a tracing backend. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { OTLPTraceExporter } from "@opentelemetry/exporter-trace-otlp-http";
import { resourceFromAttributes } from "@opentelemetry/resources";
import { AlwaysOnSampler, SimpleSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace";

interface Span {
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
}

interface ResourceSpans {
  readonly resource: { readonly attributes: readonly { key: string; value: { stringValue?: string } }[] };
  readonly scopeSpans: readonly { readonly spans: readonly Span[] }[];
}

const spans: (Span & { readonly service: string | undefined })[] = [];
const receiver = createServer(async (request, response) => {
  const { resourceSpans } = (await json(request)) as { resourceSpans: readonly ResourceSpans[] };
  for (const { resource, scopeSpans } of resourceSpans) {
    const service = resource.attributes.find(({ key }) => key === "service.name")?.value.stringValue;
    spans.push(...scopeSpans.flatMap((scope) => scope.spans).map((span) => ({ ...span, service })));
  }
  response.end("{}");
});
await once(receiver.listen(0, "127.0.0.1").unref(), "listening");

export const collector = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/v1/traces`;
export const provider = new TracerProvider({
  resource: resourceFromAttributes({ "service.name": "shop" }),
  sampler: new AlwaysOnSampler(),
  spanProcessors: [new SimpleSpanProcessor({ exporter: new OTLPTraceExporter({ url: collector }) })],
});

/** Prints each trace's root, its deliveries, and the sidecar's calls below each delivery. */
export function printTraces(): void {
  const childrenOf = (parent: Span) => spans.filter(({ parentSpanId }) => parentSpanId === parent.spanId);
  for (const root of spans.filter((span) => !spans.some(({ spanId }) => spanId === span.parentSpanId))) {
    const count = spans.filter(({ traceId }) => traceId === root.traceId).length;
    console.log(`\nTrace ${root.traceId}, ${count} spans\n  ${root.service}: ${root.name}`);
    for (const delivery of childrenOf(root)) {
      const calls = childrenOf(delivery);
      const names = calls.map(({ name }) => name.replace(/.*\//, "")).join(", ");
      console.log(`    ${delivery.name.padEnd(30)} ${calls[0]?.service}: ${names}`);
    }
  }
}
