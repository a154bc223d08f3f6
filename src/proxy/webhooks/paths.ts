/** Which requests are deliveries of webhooks. */
import type { IncomingMessage } from "node:http";
import type { WebhookSettings } from "../../config/webhooks.ts";

/** What is at a path: a webhook, or the place where the service takes those that were checked elsewhere. */
interface WebhookPlace {
  readonly kind: "webhook" | "upstream";
  readonly webhook: WebhookSettings;
}

type FindWebhook = (request: Pick<IncomingMessage, "method" | "url" | "headers">) => WebhookPlace | undefined;

/** Returns a function that finds the webhook that a request is for; undefined = it is for none. */
export function webhookFinder(webhooks: readonly WebhookSettings[]): FindWebhook {
  const places = new Map<string, WebhookPlace>();
  for (const webhook of webhooks) places.set(comparablePath(webhook.upstream), { kind: "upstream", webhook });
  for (const webhook of webhooks) places.set(comparablePath(webhook.path), { kind: "webhook", webhook });
  return (request) => {
    if (places.size === 0) return undefined;
    const path = comparablePath(request.url ?? "");
    // Some take /hooks.json for /hooks.
    const place = places.get(path) ?? places.get(path.replace(/\.[^./]*$/, ""));
    // A signature covers a body, but a token can be checked on any request.
    return place?.webhook.sender.layout.kind === "token" || !isReadOnly(request) ? place : undefined;
  };
}

/** A request with a body is not, because some services ignore the method. */
export function isReadOnly({ method = "", headers }: Pick<IncomingMessage, "method" | "headers">): boolean {
  const hasBody = headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
  return /^(GET|HEAD|OPTIONS)$/.test(method) && !hasBody;
}

/** The query of a request's target with its `?`, or an empty string. */
export function queryOf(target: string): string {
  return /\?[^#]*/.exec(target)?.[0] ?? "";
}

/**
 * The path of a request's target, so that all spellings are one that some service takes for the same: otherwise a
 * delivery could go round the check.
 */
function comparablePath(target: string): string {
  const path = target.replace(/^[a-z][\w+.-]*:\/\/[^/?#]*/i, "").replace(/[?#].*$/s, "");
  const decoded = path.replace(/%[0-9a-f]{2}/gi, (code) => String.fromCharCode(Number.parseInt(code.slice(1), 16)));
  const parts: string[] = [];
  for (const part of decoded.replaceAll("\\", "/").split("/")) {
    const name = part.replace(/;.*$/s, "");
    if (name === "..") parts.pop();
    else if (name !== "" && name !== ".") parts.push(name.toLowerCase());
  }
  return `/${parts.join("/")}`;
}
