/** The `token` scheme: finds the secret in a request, removes it before storage, and restores it for the upstream. */
import { unescape as percentDecode } from "node:querystring";
import { passwordOf, type WebhookSecret } from "../../config/webhook-secret.ts";
import type { TokenLayout } from "../../config/webhook-senders.ts";
import type { EventRequest } from "../../domain/inbox/event.ts";
import { inPairs, type RawHeaders } from "../http/headers.ts";
import { type Delivery, headerOf } from "./schemes.ts";

/** The secret part of a header value such as `Token abc…`. */
const WITHOUT_PREFIX = /\S{16,}$/;

/** The token that a request presents, if any. */
export function presentedToken({ place, name }: TokenLayout, delivery: Delivery): Buffer | undefined {
  if (place === "query") {
    const parameter = parametersOf(delivery.query ?? "").find((one) => isNamed(one, name));
    // Not decoded as a form: a `+` of a base64 token is often pasted into a URL as it is.
    const value = percentDecode(parameter?.replace(/^[^=]*=?/, "") ?? "");
    return value === "" ? undefined : Buffer.from(value);
  }
  const value = headerOf(delivery, name);
  if (place === "header") return value === undefined ? undefined : Buffer.from(value);
  const [, scheme, credentials = ""] = /^(\w+) +(\S+)$/.exec(value ?? "") ?? [];
  if (scheme?.toLowerCase() !== place) return undefined;
  return Buffer.from(credentials, place === "basic" ? "base64" : "utf8");
}

/** The value of `WWW-Authenticate`. Some senders send their Basic credentials only after they have received it. */
export function challengeFor({ place }: TokenLayout): string | undefined {
  if (place === "basic") return 'Basic realm="onceward"';
  return place === "bearer" ? 'Bearer realm="onceward"' : undefined;
}

/** Each secret in the forms in which a request or a response may contain it. */
export function tokenForms({ place }: TokenLayout, secrets: readonly WebhookSecret[]): readonly string[] {
  const forms = textsOf(secrets).flatMap((text) => {
    const secret = place === "basic" ? passwordOf(text) : (WITHOUT_PREFIX.exec(text)?.[0] ?? text);
    const inJson = JSON.stringify(secret).slice(1, -1);
    const escaped = [encodeURIComponent(secret), inJson, inJson.replaceAll("/", "\\/")];
    return [secret, ...escaped, ...(place === "basic" ? [btoa(text).replace(/=+$/, "")] : [])];
  });
  return [...new Set(forms)];
}

/** A query, with its `?`, without the parameter that carries the token. */
export function queryWithoutToken({ place, name }: TokenLayout, query: string, forms: readonly string[] = []): string {
  const isSecret = (parameter: string) => (place === "query" && isNamed(parameter, name)) || contains(parameter, forms);
  const kept = parametersOf(query).filter((parameter) => !isSecret(parameter));
  return kept.length === 0 ? "" : `?${kept.join("&")}`;
}

/**
 * Returns the request without the token, and overwrites any copy in `body` with asterisks. Copies are found by value,
 * because proxies repeat the URL in headers of any name, and some senders repeat it in the payload.
 */
export function removeToken(
  layout: TokenLayout,
  secrets: readonly WebhookSecret[],
  request: EventRequest,
  body: Buffer,
): EventRequest {
  const forms = tokenForms(layout, secrets);
  for (const form of forms) {
    for (let at = body.indexOf(form); at >= 0; at = body.indexOf(form, at + form.length)) {
      body.fill("*", at, at + form.length);
    }
  }
  const carrier = layout.place === "query" ? undefined : layout.name.toLowerCase();
  const kept = inPairs(request.headers).filter(
    ([name, value]) => name.toLowerCase() !== carrier && !contains(value, forms),
  );
  return { ...request, query: queryWithoutToken(layout, request.query, forms), headers: kept.flat() };
}

/** Presents the first secret as the sender would. During a rotation, that is the one that the upstream knows. */
export function restoreToken(
  { place, name }: TokenLayout,
  secrets: readonly WebhookSecret[],
  query: string,
): { readonly headers: RawHeaders; readonly query: string } {
  const [text = ""] = textsOf(secrets);
  if (place === "query")
    return { headers: [], query: `${query}${query ? "&" : "?"}${name}=${encodeURIComponent(text)}` };
  const value = { header: text, bearer: `Bearer ${text}`, basic: `Basic ${btoa(text)}` }[place];
  return { headers: [name, value], query };
}

function textsOf(secrets: readonly WebhookSecret[]): readonly string[] {
  return secrets.flatMap((secret) => (secret.kind === "shared" ? [secret.key.toString()] : []));
}

function parametersOf(query: string): readonly string[] {
  return query.length > 1 ? query.slice(1).split("&") : [];
}

function isNamed(parameter: string, name: string): boolean {
  return percentDecode(parameter.replace(/=.*/s, "")) === name;
}

function contains(text: string, forms: readonly string[]): boolean {
  const decoded = percentDecode(text);
  return forms.some((form) => text.includes(form) || decoded.includes(form));
}
