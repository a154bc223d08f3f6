/** Reads an event's id, type and subscription. */
import { createHash } from "node:crypto";
import type { EventField, Sender } from "../../config/webhook-senders.ts";
import { type Payload, textAt } from "./payload.ts";
import { type Delivery, headerOf } from "./schemes.ts";
import { queryWithoutToken } from "./token.ts";

export function eventIdOf(
  { id, layout }: Sender,
  delivery: Delivery,
  payload: Payload | undefined,
): string | undefined {
  if ("names" in id) return readField(id, delivery, payload);
  if (id.kind === "none") return undefined;
  // Without an id field, the id is a hash of the event. A sender that authenticates with a token may put the event in
  // the query, so the query is hashed too. Signatures do not cover the query, so it is ignored for other senders.
  const query = layout.kind === "token" ? queryWithoutToken(layout, delivery.query ?? "") : "";
  return `sha256:${createHash("sha256").update(query).update(delivery.body).digest("hex")}`;
}

/** The event's id, if the sender puts it in a header. */
export function idInHeaders({ id }: Sender, headers: Delivery["headers"]): string | undefined {
  return id.kind === "header" ? readField(id, { headers }, undefined) : undefined;
}

/** The event's type, which the settings `events` and `handshakes` are compared with. */
export function eventTypeOf(sender: Sender, delivery: Delivery, payload: Payload | undefined): string | undefined {
  return readField(sender.type, delivery, payload);
}

/**
 * A sender may deliver one event, under one id, to several subscriptions (endpoints or apps). Returns the value that
 * names this delivery's subscription, if there is one.
 */
export function subscriptionOf(
  { subscription }: Sender,
  delivery: Delivery,
  payload: Payload | undefined,
): string | undefined {
  if (subscription === undefined) return undefined;
  const { field, onlyIf } = subscription;
  const applies = onlyIf === undefined || headerOf(delivery, onlyIf.header) === onlyIf.value;
  return applies ? readField(field, delivery, payload) : undefined;
}

function readField(
  { kind, names }: EventField,
  delivery: Pick<Delivery, "headers">,
  payload: Payload | undefined,
): string | undefined {
  if (kind === "json") return textAt(payload, names);
  return names.map((name) => headerOf(delivery, name)).find((value) => value !== undefined);
}
