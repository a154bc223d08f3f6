import { AsyncLocalStorage } from "node:async_hooks";
import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { TracerProvider } from "@opentelemetry/sdk-trace";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { type Lab, openLab } from "./lab.ts";

let lab: Lab;
const opened: Onceward[] = [];
beforeAll(async () => {
  lab = await openLab();
});
afterAll(async () => {
  for (const client of opened) client.close();
  context.disable();
  propagation.disable();
  await lab.stop();
});

function open(options: Parameters<typeof openOnceward>[0] = {}): Onceward {
  const client = openOnceward({ address: lab.sidecar, ...options });
  opened.push(client);
  return client;
}

/** The trace that the record of an effect belongs to. */
async function traceOf(key: string): Promise<string | undefined> {
  const found = await lab.client.get({ operation: "charge", key });
  return found.kind === "found" ? found.record.traceparent : undefined;
}

const TRACE_ID = "0af7651916cd43dd8448eb211c80319c";
const [FIRST, SECOND] = ["b7ad6b7169203331", "c7ad6b7169203331"].map((span) => `00-${TRACE_ID}-${span}-01`);

it("gives each call its own trace, also within an effect", async () => {
  const traces = new AsyncLocalStorage<string>();
  const client = open({ traceparent: () => traces.getStore() });
  const mail = () => client.once("charge", "inner", () => 1);
  await traces.run(FIRST ?? "", () => client.once("charge", "outer", () => traces.run(SECOND ?? "", mail)));
  await client.once("charge", "none", () => 1);
  expect(await Promise.all(["outer", "inner", "none"].map(traceOf))).toEqual([FIRST, SECOND, ""]);
});

it("makes its calls all the same where the trace is wrong, or cannot be told", async () => {
  const fail = () => {
    throw new Error("no trace");
  };
  for (const traceparent of [() => "b3=0", () => "\n", fail]) {
    expect(await open({ traceparent }).once("charge", `wrong-${traceparent}`, () => 1)).toBe(1);
  }
});

it("finds the active span where the process uses OpenTelemetry", async () => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  const span = new TracerProvider().getTracer("shop").startSpan("checkout");
  const { traceId, spanId } = span.spanContext();
  const client = open();
  await context.with(trace.setSpan(context.active(), span), () => client.once("charge", "span", () => 1));
  expect(await traceOf("span")).toMatch(new RegExp(`^00-${traceId}-${spanId}-0[13]$`));
});
