import { monotonicMs } from "../base/clock.ts";
import type { Logger } from "./logger.ts";

const INTERVAL_MS = 60_000;

/** `topic` must come from the configuration, such as a route's path, and never from a request: each is remembered. */
export type ThrottledWarn = (topic: string, fields: Readonly<Record<string, unknown>>, message: string) => void;

/** Logs at most one warning per topic a minute, for conditions that any request can trigger. */
export function throttledWarnings(logger: Logger): ThrottledWarn {
  const loggedAt = new Map<string, number>();
  return (topic, fields, message) => {
    const now = monotonicMs();
    if (now - (loggedAt.get(topic) ?? Number.NEGATIVE_INFINITY) < INTERVAL_MS) return;
    loggedAt.set(topic, now);
    logger.warn(fields, message);
  };
}

/**
 * Like {@link throttledWarnings}, but a topic may come from a request. It logs only the first `topicsMax` topics of
 * each minute, and remembers no others.
 */
export function limitedWarnings(logger: Logger, topicsMax: number): ThrottledWarn {
  const logged = new Set<string>();
  let startedAt = Number.NEGATIVE_INFINITY;
  return (topic, fields, message) => {
    const now = monotonicMs();
    if (now - startedAt >= INTERVAL_MS) {
      startedAt = now;
      logged.clear();
    }
    if (logged.size >= topicsMax || logged.has(topic)) return;
    logged.add(topic);
    logger.warn(fields, message);
  };
}
