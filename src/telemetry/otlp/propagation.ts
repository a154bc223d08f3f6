import type { Variables } from "./variables.ts";

/** Known propagators. Baggage is accepted, but never read or added. */
const PROPAGATORS = ["tracecontext", "baggage", "none"] as const;

/** Whether trace contexts are read from requests and added to them. This applies even if no traces are exported. */
export function readPropagation(variables: Variables): boolean {
  return variables.choices("OTEL_PROPAGATORS", PROPAGATORS, ["tracecontext", "baggage"]).has("tracecontext");
}
