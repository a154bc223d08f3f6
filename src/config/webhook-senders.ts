/** What the sidecar knows about each webhook sender. Verification, signing and header names are derived from it. */
import type { JsonPointer } from "../base/json-pointer.ts";

export type EventField =
  /** The first of these headers that is present. */
  | { readonly kind: "header"; readonly names: readonly string[] }
  | { readonly kind: "json"; readonly names: JsonPointer };

/** Where an event's id comes from. `body` is the body's digest; `none` turns deduplication off. */
export type EventIdSource = EventField | { readonly kind: "body" | "none" };

/** One signature in one header. */
export interface SingleLayout {
  readonly kind: "single";
  readonly header: string;
  readonly prefix: string;
  readonly algorithm: "sha1" | "sha256" | "sha512";
  readonly encoding: "hex" | "base64";
  /** Template of the signed bytes, with `{body}` and optionally `{timestamp}`. */
  readonly signed: string;
  /** Name of the timestamp header, if the sender has one. */
  readonly timestamp?: string | undefined;
  /** Another name of `header`. It is preferred if a request has both. */
  readonly alias?: string;
  /** A second, weaker signature. It is never verified, but the inbox renews it. */
  readonly legacy?: Pick<SingleLayout, "header" | "prefix" | "algorithm">;
}

/** `t=1700000000,v1=HEX,v1=HEX` in one header: a timestamp, and an HMAC-SHA256 for each secret. */
export interface PairsLayout {
  readonly kind: "pairs";
  readonly header: string;
  /** Separates the pairs. */
  readonly between: string;
  /** The names of the pairs. */
  readonly time: string;
  readonly signature: string;
  /** Separates the timestamp from the body in the signed bytes. */
  readonly join: string;
}

/** No signature: the request contains the secret itself. */
export interface TokenLayout {
  readonly kind: "token";
  readonly location: "header" | "bearer" | "basic" | "query";
  /** Of the header or query parameter. */
  readonly name: string;
}

export interface Sender {
  /** `standard` is Standard Webhooks, whose header names are fixed. */
  readonly layout: SingleLayout | PairsLayout | TokenLayout | { readonly kind: "standard" };
  readonly id: EventIdSource;
  readonly type: EventField;
  /** The default of `wait`: a little less than the sender's timeout. */
  readonly waitMs: number;
  /** What the sender calls the secret, for error messages. */
  readonly secretName: string;
  /** Lowercase prefixes of the sender's own headers, which a `url` target may receive. */
  readonly headerPrefixes: readonly string[];
  /** Distinguishes the copies of an event that go to several endpoints or apps under one id. */
  readonly subscription?: {
    readonly field: EventField;
    readonly onlyIf?: { readonly header: string; readonly value: string };
  };
  /** The form field that holds the JSON payload, if the sender can post a form. */
  readonly formField?: string;
  /** Replaces the default of `http.body_max`. */
  readonly bodyBytesMax?: number;
  /** The status for a missing or invalid signature, if the sender requires one. */
  readonly unauthorizedStatus?: number;
  /** The body of every 200 that the sidecar sends itself. By default, a duplicate gets an explanation. */
  readonly ack?: string | undefined;
  /** True if the sender also posts requests that are not events and have no id, such as Slack's commands. */
  readonly sendsCommands?: boolean;
  /** True if the settings file describes the sender, so the description may be wrong. */
  readonly isCustom?: boolean;
}

const header = (...names: string[]): EventField => ({ kind: "header", names });
const json = (...names: string[]): EventField => ({ kind: "json", names });
const HEX_OF_BODY = { kind: "single", prefix: "", algorithm: "sha256", encoding: "hex", signed: "{body}" } as const;

export const SENDERS = {
  standard: {
    layout: { kind: "standard" },
    id: header("webhook-id", "svix-id"),
    type: json("type"),
    waitMs: 10_000,
    secretName: "the endpoint's signing secret (whsec_…) or the sender's public key (whpk_…)",
    headerPrefixes: ["webhook-", "svix-"],
  },
  stripe: {
    layout: { kind: "pairs", header: "Stripe-Signature", between: ",", time: "t", signature: "v1", join: "." },
    id: json("id"),
    type: json("type"),
    waitMs: 8000,
    secretName: "the endpoint's signing secret, whsec_…",
    headerPrefixes: ["stripe-", "x-stripe-"],
    subscription: { field: json("api_version") },
  },
  github: {
    layout: {
      ...HEX_OF_BODY,
      header: "X-Hub-Signature-256",
      prefix: "sha256=",
      legacy: { header: "X-Hub-Signature", prefix: "sha1=", algorithm: "sha1" },
    },
    id: header("X-GitHub-Delivery"),
    type: header("X-GitHub-Event"),
    waitMs: 8000,
    secretName: "the value of the webhook's Secret field",
    headerPrefixes: ["github-", "x-github-"],
    subscription: {
      field: header("X-GitHub-Hook-Installation-Target-ID"),
      onlyIf: { header: "X-GitHub-Hook-Installation-Target-Type", value: "integration" },
    },
    formField: "payload",
    // GitHub sends up to 25 MB and never retries, so a lower default would lose events.
    bodyBytesMax: 25 * 1024 * 1024,
  },
  shopify: {
    layout: { ...HEX_OF_BODY, header: "X-Shopify-Hmac-Sha256", alias: "Shopify-Hmac-Sha256", encoding: "base64" },
    // Not `X-Shopify-Event-Id`: all deliveries that one change causes share it, across topics.
    id: header("X-Shopify-Webhook-Id", "Shopify-Webhook-Id"),
    type: header("X-Shopify-Topic", "Shopify-Topic"),
    waitMs: 3500,
    secretName: "the app's client secret",
    headerPrefixes: ["shopify-", "x-shopify-"],
    // Shopify's app review requires it.
    unauthorizedStatus: 401,
  },
  slack: {
    layout: {
      ...HEX_OF_BODY,
      header: "X-Slack-Signature",
      prefix: "v0=",
      signed: "v0:{timestamp}:{body}",
      timestamp: "X-Slack-Request-Timestamp",
    },
    id: json("event_id"),
    type: json("event", "type"),
    waitMs: 2000,
    secretName: "the app's Signing Secret",
    headerPrefixes: ["slack-", "x-slack-"],
    subscription: { field: json("api_app_id") },
    sendsCommands: true,
  },
  paddle: {
    layout: { kind: "pairs", header: "Paddle-Signature", between: ";", time: "ts", signature: "h1", join: ":" },
    id: json("event_id"),
    type: json("event_type"),
    waitMs: 3500,
    secretName: "the notification destination's secret key, pdl_ntfset_…",
    headerPrefixes: ["paddle-", "x-paddle-"],
  },
} as const satisfies Readonly<Record<string, Sender>>;

export type BuiltInScheme = keyof typeof SENDERS;
// `Object.keys` loses the type of the keys.
export const BUILT_IN_SCHEMES = Object.keys(SENDERS) as readonly BuiltInScheme[];

export function signsTimestamp({ layout }: Sender): boolean {
  return layout.kind === "single" ? layout.timestamp !== undefined : layout.kind !== "token";
}

/** Lowercase names of the headers that carry a signature or signed timestamp. The usual signature header is first. */
export function signatureHeaders({ layout }: Sender): readonly string[] {
  switch (layout.kind) {
    case "standard":
      return ["webhook-signature", "webhook-timestamp", "svix-signature", "svix-timestamp"];
    case "token":
      return [];
    case "pairs":
      return [layout.header.toLowerCase()];
    case "single": {
      const names = [layout.header, layout.alias, layout.legacy?.header, layout.timestamp];
      return names.flatMap((name) => name?.toLowerCase() ?? []);
    }
  }
}

/** Lowercase names of the headers that carry an event's signature, timestamp, id or type. */
export function senderHeaders(sender: Sender): readonly string[] {
  const names = [sender.id, sender.type].flatMap((one) => (one.kind === "header" ? one.names : []));
  return [...signatureHeaders(sender), ...names.map((name) => name.toLowerCase())];
}
