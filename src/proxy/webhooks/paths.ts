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
  return ({ method = "", url = "", headers }) => {
    if (places.size === 0) return undefined;
    const hasBody = headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
    // Some services do not look at the method.
    if (/^(GET|HEAD|OPTIONS)$/.test(method) && !hasBody) return undefined;
    const path = comparablePath(url);
    // Some take /hooks.json for /hooks.
    return places.get(path) ?? places.get(path.replace(/\.[^./]*$/, ""));
  };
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
