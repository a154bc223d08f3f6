/** Builds the HTTP request of one delivery from a stored event. */
import type { TargetSettings } from "../../config/inbox.ts";
import type { InboxQueue } from "../../domain/inbox/entry.ts";
import type { EventHead, EventRequest } from "../../domain/inbox/event.ts";
import type { ServiceDeps } from "../../service/context.ts";
import type { SourceSettings } from "../../service/inbox/hub.ts";
import { readPayload } from "../../store/inbox-payload.ts";
import type { InboxStore } from "../../store/inbox-port.ts";
import type { ThrottledWarn } from "../../telemetry/throttled-warnings.ts";
import { type RawHeaders, valuesOf, without } from "../http/headers.ts";
import type { SecretFiles, SecretOwner } from "../webhooks/secrets.ts";
import type { Endpoint } from "./endpoint.ts";
import { type Signer, senderSigner, signatureHeaders, standardSigner } from "./signing.ts";

/** What the deliveries of all queues share. */
export interface DispatchContext {
  readonly deps: ServiceDeps;
  readonly inbox: InboxStore;
  readonly secrets: SecretFiles;
  readonly warn: ThrottledWarn;
}

/** The settings of one queue. A reload replaces the route, and deliveries in flight keep the previous one. */
export interface Route {
  readonly queue: InboxQueue;
  readonly source: SourceSettings;
  readonly target: TargetSettings;
  readonly endpoint: Endpoint;
  readonly targetSecrets: SecretOwner;
  /** Lowercase names of the sender's headers that this target does not get. */
  readonly dropped: ReadonlySet<string>;
}

/** These are meant for the address that the sender posted to, and must not reach another server. */
const NOT_FOR_URLS = ["host", "authorization", "cookie"];
/** Svix's libraries prefer these names to the standard ones. */
const SVIX = ["svix-id", "svix-timestamp", "svix-signature"];

export function routeOf(source: SourceSettings, target: TargetSettings, endpoint: Endpoint): Route {
  const { name, url, sign, secrets, secret_places } = target;
  const dropped = new Set([
    ...(url === "" ? [] : NOT_FOR_URLS),
    ...(sign === "sender" || source.webhook === undefined ? [] : signatureHeaders(source.webhook)),
    ...(sign === "standard" ? SVIX : []),
  ]);
  const queue = { namespace: source.namespace, source: source.source, target: name };
  const targetSecrets = { path: `targets.${name}`, scheme: "standard", secrets, secret_places } as const;
  return { queue, source, target, endpoint, targetSecrets, dropped };
}

/**
 * Reads, verifies and signs the payload.
 * @param own further headers, which replace stored ones with the same names
 * @throws {OncewardError} STORE_DAMAGED or STORE_UNAVAILABLE
 */
export async function buildRequest(
  context: DispatchContext,
  route: Route,
  head: EventHead,
  own: RawHeaders,
): Promise<Parameters<Endpoint["send"]>[0]> {
  const { queue, source, target, endpoint } = route;
  let signer: Signer | undefined;
  const { request, body } = await readPayload({ inbox: context.inbox, source: queue, head }, (stored) => {
    signer = signerFor(context, route, head, stored);
    return signer?.update;
  });
  const added = [...own, ...(signer?.headers() ?? []), "Content-Length", String(head.bodyBytes)];
  const dropped = new Set(route.dropped);
  for (let n = 0; n < added.length; n += 2) dropped.add(added[n]?.toLowerCase() ?? "");
  const kept = without(request.headers, dropped);
  if (valuesOf(kept, "host").length === 0) kept.unshift("Host", endpoint.host);
  // Without an id, the target of an unsigned delivery could not recognize a repeat.
  if (target.sign === "none" && valuesOf(kept, "webhook-id").length === 0) kept.push("webhook-id", messageId(head));
  const headers = [...kept, ...added];
  if (endpoint.path !== undefined) return { method: "POST", path: endpoint.path, headers, body };
  return { method: request.method, path: `${source.webhook?.upstream}${request.query}`, headers, body };
}

function signerFor(
  { deps, secrets }: DispatchContext,
  { source: { webhook }, target, targetSecrets }: Route,
  head: EventHead,
  { headers }: EventRequest,
): Signer | undefined {
  if (target.sign === "standard") {
    return standardSigner(secrets.secretsOf(targetSecrets), messageId(head), deps.clock.now());
  }
  if (target.sign === "none" || webhook === undefined) return undefined;
  const original = { headers, secretId: head.details.secretId };
  return senderSigner(webhook, secrets.secretsOf(webhook), original, deps.clock.now());
}

function messageId({ position }: EventHead): string {
  return `msg_${position.eventId}`;
}
