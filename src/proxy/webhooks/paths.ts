/** Matches requests to the configured webhook paths. */
import type { IncomingMessage } from "node:http";
import type { WebhookSettings } from "../../config/webhooks.ts";

/** `webhook` is the path that senders call. `upstream` is the path that verified events are forwarded to. */
interface WebhookMatch {
  readonly kind: "webhook" | "upstream";
  readonly webhook: WebhookSettings;
}

type FindWebhook = (request: Pick<IncomingMessage, "method" | "url" | "headers">) => WebhookMatch | undefined;

/** Returns a function that matches a request to a webhook, or returns undefined. */
export function webhookFinder(webhooks: readonly WebhookSettings[]): FindWebhook {
  const matches = new Map<string, WebhookMatch>();
  for (const webhook of webhooks) matches.set(comparablePath(webhook.upstream), { kind: "upstream", webhook });
  for (const webhook of webhooks) matches.set(comparablePath(webhook.path), { kind: "webhook", webhook });
  return (request) => {
    if (matches.size === 0) return undefined;
    const path = comparablePath(request.url ?? "");
    // Some frameworks route /hooks.json to /hooks.
    const match = matches.get(path) ?? matches.get(path.replace(/\.[^./]*$/, ""));
    // A signed event always has a body, so a GET without one is not a webhook. With a token, any request may be one.
    return match?.webhook.sender.layout.kind === "token" || !isReadOnly(request) ? match : undefined;
  };
}

/**
 * True for GET, HEAD and OPTIONS without a body. A request with a body may be an event whatever its method is, because
 * some upstream services ignore the method.
 */
export function isReadOnly({ method = "", headers }: Pick<IncomingMessage, "method" | "headers">): boolean {
  const hasBody = headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
  return /^(GET|HEAD|OPTIONS)$/.test(method) && !hasBody;
}

/** The query of a request's target with its `?`, or an empty string. */
export function queryOf(target: string): string {
  return /\?[^#]*/.exec(target)?.[0] ?? "";
}

/**
 * Normalizes a path so that all spellings that any framework treats as the same are equal. Otherwise a request could
 * bypass the verification with another spelling.
 */
export function comparablePath(target: string): string {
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
