/** The values that identify an event in a delivery's headers. Targets store them, so they must never change. */
import { sha256 } from "../../base/sha256.ts";
import type { Position } from "./entry.ts";

type EventId = Pick<Position, "eventId">;

/** What the HTTP binding of CloudEvents encodes, and `+`, which form decoders read as a space. */
const ENCODED = /[^!-~]|["%+]/gu;

/** The `webhook-id`. It is the same for every target and replay run. */
export function messageId({ eventId }: EventId): string {
  return `msg_${eventId}`;
}

/** An idempotency key. It is the same for every attempt and redrive. @param run a replay run's name, or empty */
export function deliveryKey({ eventId }: EventId, { target, run }: Readonly<Record<"target" | "run", string>>): string {
  return sha256(`${eventId} ${target} ${run}`).toString("hex", 0, 16);
}

/** Makes any text safe in a header, by percent-encoding its UTF-8. */
export function encodeHeaderValue(text: string): string {
  return text.toWellFormed().replace(ENCODED, encodeURIComponent);
}
