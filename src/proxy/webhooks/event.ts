/** What a delivery that is its sender's is about: which event, and where its place is. */
import { KEY_BYTES_MAX, STREAM_BYTES_MAX } from "../../base/limits.ts";
import { sha256 } from "../../base/sha256.ts";
import type { WebhookSettings } from "../../config/webhooks.ts";
import { eventIdOf, isIdInPayload } from "./event-id.ts";
import { readPayload, sequenceIn, textAt } from "./payload.ts";
import type { Delivery } from "./schemes.ts";

export interface WebhookEvent {
  readonly kind: "event";
  /** The sender's id, as the key of a record. */
  readonly key: string;
  /** Undefined = it is not ordered. */
  readonly place: { readonly stream: string; readonly sequence: bigint } | undefined;
}

type ReadEvent =
  | WebhookEvent
  /** Its sender expects an answer, and nothing to be remembered. */
  | { readonly kind: "no_event" }
  | { readonly kind: "id_missing"; readonly header: string }
  | { readonly kind: "unordered" };

/** @param signedId the id that the signature covers, where the sender has it in a header */
export function readEvent(webhook: WebhookSettings, delivery: Delivery, signedId: string | undefined): ReadEvent {
  const { scheme, path, stream, sequence } = webhook;
  const payload = stream !== undefined || isIdInPayload(scheme) ? readPayload(delivery.body) : undefined;
  const found = eventIdOf({ scheme, signedId }, delivery, payload);
  if (found.kind === "none") return { kind: "no_event" };
  if (found.kind === "missing") return { kind: "id_missing", header: found.header };
  const key = shortened(found.id, KEY_BYTES_MAX);
  const about = stream && textAt(payload, stream);
  if (about === undefined) return { kind: "event", key, place: undefined };
  const place = sequenceIn((sequence && textAt(payload, sequence)) ?? "");
  if (place === undefined) return { kind: "unordered" };
  // Streams have no operation that tells those of two senders apart.
  return { kind: "event", key, place: { stream: shortened(`${path} ${about}`, STREAM_BYTES_MAX), sequence: place } };
}

/** A text that is too long for a part of an address is known by its digest. */
function shortened(text: string, bytesMax: number): string {
  const valid = text.toWellFormed();
  return Buffer.byteLength(valid) <= bytesMax ? valid : `sha256:${sha256(valid).toString("hex")}`;
}
