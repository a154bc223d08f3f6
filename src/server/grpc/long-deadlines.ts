import type { IncomingHttpHeaders } from "node:http2";
import type * as grpc from "@grpc/grpc-js";
import { TIMER_MS_MAX } from "../../base/wait.ts";
import { http2ListenersOf } from "./http2-listeners.ts";

const TIMEOUT = "grpc-timeout";
const MS_PER_UNIT: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000 };

/**
 * Ignores a deadline that is more than 24.8 days away. It overflows a 32-bit integer in grpc-js, so the call would
 * immediately fail with DEADLINE_EXCEEDED, although its handler runs and may start an attempt.
 */
export function allowLongDeadlines(server: grpc.Server): void {
  for (const listener of http2ListenersOf(server)) {
    listener.prependListener("stream", (_stream, headers: IncomingHttpHeaders) => removeLongDeadline(headers));
  }
}

/**
 * Removes the timeout header if no timer can wait that long. The value has at most eight digits, so it can be too long
 * only in hours, minutes or seconds.
 */
export function removeLongDeadline(headers: IncomingHttpHeaders): void {
  const [, digits, unit = ""] = /^(\d{1,8})([HMS])$/.exec(String(headers[TIMEOUT])) ?? [];
  if (Number(digits) * (MS_PER_UNIT[unit] ?? 0) > TIMER_MS_MAX) delete headers[TIMEOUT];
}
