import type { Observation } from "./observation.ts";

/** What is known of a request's effect from how it ended. */
export type Effect = "done" | "none" | "unknown";

/** Redirects that make the client send the same request elsewhere, where it is counted. */
const RESENT: ReadonlySet<number> = new Set([307, 308]);

/** 2xx and other 3xx are a success, 4xx is a rejection, and after a 5xx or no response the outcome is unknown. */
export function effectOf(ended: Observation["ended"]): Effect {
  if (typeof ended === "string") return ended === "unreachable" ? "none" : "unknown";
  if (RESENT.has(ended)) return "none";
  if (ended >= 500) return "unknown";
  return ended >= 400 ? "none" : "done";
}
