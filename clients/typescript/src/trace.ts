/** Propagates W3C trace context. */

import { AsyncLocalStorage } from "node:async_hooks";
import { shared } from "./shared.ts";

/** Returns the W3C `traceparent` value for the current call, or undefined if there is none. */
export type Traceparent = () => string | undefined;

/** Matches a `traceparent` whose sampled flag, the lowest bit of the last digit, is set. */
const SAMPLED = /^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f][13579bdf]$/;

/** Returns the current trace context if it is sampled. Errors are ignored, because tracing must not fail a call. */
export function sampledTrace(get: Traceparent): string | undefined {
  try {
    const traceparent = get();
    return traceparent !== undefined && SAMPLED.test(traceparent) ? traceparent : undefined;
  } catch {
    return undefined;
  }
}

/** The global object that every 1.x copy of `@opentelemetry/api` registers. */
interface OpenTelemetry {
  readonly context?: { active(): unknown; with<T>(context: unknown, work: () => T): T };
  readonly propagation?: {
    inject(context: unknown, carrier: Carrier, setter: Setter): void;
    extract(context: unknown, carrier: Carrier, getter: typeof GETTER): unknown;
  };
}

type Carrier = Record<string, string>;

interface Setter {
  set(carrier: Carrier, name: string, value: string): void;
}

const REGISTERED = Symbol.for("opentelemetry.js.api.1");
const SETTER: Setter = {
  set(carrier, name, value) {
    carrier[name] = value;
  },
};

const GETTER = { keys: Object.keys, get: (carrier: Carrier, name: string): string | undefined => carrier[name] };

const openTelemetry = () => (globalThis as { readonly [REGISTERED]?: OpenTelemetry })[REGISTERED] ?? {};

/** Returns the trace context of the active span, if the process uses OpenTelemetry. */
export function activeTrace(): string | undefined {
  const { context, propagation } = openTelemetry();
  if (context === undefined || propagation === undefined) return undefined;
  const carrier: Carrier = {};
  propagation.inject(context.active(), carrier, SETTER);
  return carrier.traceparent;
}

/** The trace context of the queue message that is being processed. */
export const messageTrace = shared("messageTrace", () => new AsyncLocalStorage<string>());

/** Continues a message's trace in `work`: in its calls to the sidecar, and in OpenTelemetry if the process uses it. */
export function inTraceOf<T>(header: (name: string) => string | undefined, work: () => T): T {
  const traceparent = header("traceparent");
  if (traceparent === undefined) return work();
  const traced = () => messageTrace.run(traceparent, work);
  const { context, propagation } = openTelemetry();
  if (context === undefined || propagation === undefined) return traced();
  const carrier = { traceparent, tracestate: header("tracestate") ?? "" };
  return context.with(propagation.extract(context.active(), carrier, GETTER), traced);
}
