/** Signs deliveries as their senders do. */
import { createHash, createHmac, generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import type { BuiltInScheme } from "../../src/config/webhook-senders.ts";

export type SignedScheme = BuiltInScheme | "hmac";

export interface Sent {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

interface Event {
  readonly body: string | Buffer;
  /** Where the sender has it in a header. */
  readonly id?: string;
  /** When it is sent, s since 1970. */
  readonly at: number;
}

/** A secret for each scheme, as its sender would show it. */
export const SENDER_SECRETS: Readonly<Record<SignedScheme, string>> = {
  standard: `whsec_${Buffer.alloc(24, "standard").toString("base64")}`,
  stripe: "whsec_0123456789abcdefghijklmnopqrstuv",
  github: "a text that somebody thought of",
  shopify: "0123456789abcdef0123456789abcdef",
  slack: "fedcba9876543210fedcba9876543210",
  paddle: "pdl_ntfset_01hv8x29_0123456789abcdefghijklmn",
  hmac: "0123456789abcdef-signing-secret",
};

export const SIGNED_SCHEMES = Object.keys(SENDER_SECRETS) as readonly SignedScheme[];

/** The settings that match what {@link sendAs} sends for the hmac scheme. */
export const HMAC_SENDER = {
  signature: "header:x-signature",
  signed: "{timestamp}.{body}",
  timestamp: "header:x-timestamp",
  id: "json:/id",
} as const;

/** One delivery, with a signature for each secret, as senders make them while they change theirs. */
export function sendAs(scheme: SignedScheme, { body: given, id = "", at }: Event, ...secrets: readonly string[]): Sent {
  const body = Buffer.from(given);
  const keys = secrets.length > 0 ? secrets : [SENDER_SECRETS[scheme]];
  const hex = (text: string) => keys.map((key) => createHmac("sha256", key).update(text).update(body).digest("hex"));
  const [first = ""] = hex("");
  const headersOf: Readonly<Record<SignedScheme, () => Readonly<Record<string, string>>>> = {
    standard: () => {
      const macs = keys.map((key) =>
        createHmac("sha256", Buffer.from(key.replace("whsec_", ""), "base64"))
          .update(`${id}.${at}.`)
          .update(body),
      );
      const signature = macs.map((mac) => `v1,${mac.digest("base64")}`).join(" ");
      return { "webhook-id": id, "webhook-timestamp": `${at}`, "webhook-signature": signature };
    },
    stripe: () => ({ "stripe-signature": [`t=${at}`, ...hex(`${at}.`).map((mac) => `v1=${mac}`)].join(",") }),
    github: () => ({ "x-github-delivery": id, "x-hub-signature-256": `sha256=${first}` }),
    shopify: () => ({
      "x-shopify-webhook-id": id,
      "x-shopify-hmac-sha256": Buffer.from(first, "hex").toString("base64"),
    }),
    slack: () => ({ "x-slack-request-timestamp": `${at}`, "x-slack-signature": `v0=${hex(`v0:${at}:`)[0]}` }),
    hmac: () => ({ "x-timestamp": `${at}`, "x-signature": hex(`${at}.`)[0] ?? "" }),
    paddle: () => ({ "paddle-signature": [`ts=${at}`, ...hex(`${at}:`).map((mac) => `h1=${mac}`)].join(";") }),
  };
  return { headers: { "content-type": "application/json", ...headersOf[scheme]() }, body };
}

/** A sender of Standard Webhooks that signs with a private key. */
export class KeyedSender {
  readonly #key: KeyObject;
  /** What it publishes, `whpk_…`. */
  readonly publicKey: string;

  constructor() {
    const { privateKey, publicKey } = generateKeyPairSync("ed25519");
    this.#key = privateKey;
    this.publicKey = `whpk_${Buffer.from(publicKey.export({ format: "jwk" }).x ?? "", "base64url").toString("base64")}`;
  }

  /** @param endpointId covered by the signature too, in its second version */
  send({ body: given, id = "", at }: Event, endpointId?: string): Sent {
    const body = Buffer.from(given);
    const content = Buffer.concat([Buffer.from(`${id}.${at}.`), body]);
    const digest = createHash("sha256").update(`${endpointId}.`).update(content).digest();
    const signature =
      endpointId === undefined
        ? `v1a,${sign(null, content, this.#key).toString("base64")}`
        : `v2a,${sign(null, digest, this.#key).toString("base64")}`;
    return { headers: { "webhook-id": id, "webhook-timestamp": `${at}`, "webhook-signature": signature }, body };
  }
}
