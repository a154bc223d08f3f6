/** Reports settings that do not match the sender's requests, and so turn deduplication or ordering off. */
import { formatJsonPointer } from "../../base/json-pointer.ts";
import type { EventIdSource } from "../../config/webhook-senders.ts";
import type { WebhookSettings } from "../../config/webhooks.ts";
import type { ServiceDeps } from "../../service/context.ts";
import type { ThrottledWarn } from "../../telemetry/throttled-warnings.ts";
import { hasCustomId, type WebhookEvent } from "./event.ts";

interface Reporter {
  readonly deps: Pick<ServiceDeps, "webhooks" | "clock">;
  readonly warn: ThrottledWarn;
}

/** An id or type setting as it is written in the file. */
export function showSource(source: EventIdSource): string {
  if (source.kind === "json") return `json:${formatJsonPointer(source.names)}`;
  return source.kind === "header" ? `header:${source.names[0]}` : source.kind;
}

/** @param isReadOnly whether it is a GET, HEAD or OPTIONS request without a body */
export function reportMissingId({ deps, warn }: Reporter, webhook: WebhookSettings, isReadOnly: boolean): void {
  const { path, namespace, sender } = webhook;
  const cause = isReadOnly ? "has no body" : `has no event id at ${showSource(sender.id)}`;
  const fix = isReadOnly
    ? "If the sender reports events with GET, call enqueue in your handler"
    : `Correct ${sender.isCustom ? "id" : "scheme"}, or list the type in handshakes if it is not an event`;
  const message = `a request to ${path} ${cause}, so it was neither deduplicated nor stored. ${fix}`;
  warn(path, { webhook: path }, message);
  deps.webhooks.countWithoutId(path, { code: "WEBHOOK_WITHOUT_ID", message, namespace, since: deps.clock.now() });
}

/** Without `events`, a payload without the `stream` field is normal. With it, the listed types must have the field. */
export function reportUnordered({ warn }: Reporter, webhook: WebhookSettings, { type, subject }: WebhookEvent): void {
  const { path, events, stream, sender } = webhook;
  if (events === undefined || stream === undefined || subject !== undefined) return;
  if (type !== undefined && !events.includes(type)) return;
  const missing =
    type === undefined ? `type at ${showSource(sender.type)}` : `stream at json:${formatJsonPointer(stream)}`;
  warn(`${path} stream`, { webhook: path }, `an event has no ${missing}, so it is not ordered. Check that setting`);
}

/** Without a type, a retry cannot be distinguished from another event about the same object. */
export function reportUntypedDuplicate(
  { warn }: Reporter,
  { path, sender }: WebhookSettings,
  event: WebhookEvent,
): void {
  if (event.type !== undefined || !hasCustomId(sender) || sender.id.kind !== "json") return;
  const message =
    `dropped a duplicate that has no event type at ${showSource(sender.type)}. If different events share ` +
    `${showSource(sender.id)}, they are lost: set id: body. Otherwise set type`;
  warn(`${path} duplicate`, { webhook: path, id: event.address.key }, message);
}

/** The token may equal ordinary data, or the target may need the body unchanged. */
export function reportMaskedBody({ warn }: Reporter, { path }: WebhookSettings): void {
  const message =
    "a webhook's body contains its token, which was overwritten with asterisks. If the target needs that value, " +
    "use another token, or a path without targets";
  warn(`${path} token`, { webhook: path }, message);
}
