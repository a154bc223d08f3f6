/** What an operator must know before sending an event again. The CLI and the console both show it. */
import { STREAM_BYTES_MAX } from "../../base/limits.ts";

/** The run that sends a stale event. With a fixed name, repeating the command does not repeat the event. */
export const STALE_RUN = "stale";

export const LATE_REDRIVE_ADVICE =
  "A redrive sends it once, and repeats any step whose record has expired in the handler, so check those steps first";

export const TRUNCATED_STREAM_ADVICE =
  "The stream may be truncated. If no event is selected, run the command with the sender's whole value in --stream.";

/** A long stream is stored truncated, at the end of a character of up to four bytes. That value selects nothing. */
export function mayBeTruncated(stream: string): boolean {
  return new TextEncoder().encode(stream).length > STREAM_BYTES_MAX - 4;
}

/** @param hasRecord whether the delivery has a record, which only an attempt creates */
export function staleRisks(order: string, hasRecord: boolean): string {
  const risk = order === "newer" ? "Sending it can overwrite newer state." : "It would arrive out of order.";
  const attempted = hasRecord ? " An earlier attempt may have reached the target." : "";
  return `${risk}${attempted} If an operator discarded it, the audit log says why.`;
}

export const UNLISTED_TOPIC_ADVICE =
  "Unless another service relays these rows, correct their topic, or add it to topics and outbox.topics and restart";

export function outboxGapAdvice(table: string): string {
  return `Do not skip an event that still has a row in ${table}. That row is sent when it is due and has no error.`;
}
