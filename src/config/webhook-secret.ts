/**
 * Reads the secrets of webhooks, each as its sender writes it: `whsec_…` is base64 in Standard Webhooks, and plain text
 * at Stripe. No error shows a part of a secret.
 */

import { createPublicKey, type KeyObject } from "node:crypto";
import { readFileSync } from "node:fs";
import { decodeText, readErrorReason } from "../base/file-text.ts";
import { showSecretPath, showVariableName } from "../base/pasted-secret.ts";
import { trimInput } from "./input-schema.ts";
import type { Sender, TokenLayout } from "./webhook-senders.ts";

export type WebhookSecret =
  /** Known to both sides: a token, or the key of an HMAC. `textKey` is a second key to try: the undecoded secret. */
  | { readonly kind: "shared"; readonly key: Buffer; readonly textKey?: Buffer }
  /** The sender's public key, ed25519. */
  | { readonly kind: "public"; readonly key: KeyObject };

/** Shortest shared secret in bytes. A shorter one can be found by trying, from one delivery alone. */
const SECRET_BYTES_MIN = 16;
const PUBLIC_KEY_BYTES = 32;

/** Other secrets of the same senders, which sign nothing. */
const OTHER_SECRETS: readonly (readonly [begin: RegExp, name: string])[] = [
  [/^whsk_/, "the sender's private key"],
  [/^[srp]k_(live|test)_/, "a Stripe API key"],
  [/^(gh[a-z]|github_pat)_/, "a GitHub access token"],
  [/^shp(at|ca|pa|ua)_/, "a Shopify access token"],
  [/^(xox[a-z]|xapp)-/, "a Slack token"],
  [/^pdl_\w*apikey_/, "a Paddle API key"],
];

/** Where a secret is kept: `env:NAME` or `file:PATH`. */
export interface SecretSource {
  readonly kind: "env" | "file";
  readonly name: string;
}

/** @throws {Error} that says what to write; it quotes nothing, since the secret itself may stand there. */
export function parseSecretSources(text: string): readonly SecretSource[] {
  if (text === "") throw new Error("must name a secret, such as env:GITHUB_SECRET");
  return text.split(",").map((part) => {
    const [, kind = "", name = ""] = /^(env|file):\s*(.+)$/is.exec(part.trim()) ?? [];
    if (/^file$/i.test(kind)) return { kind: "file", name };
    if (/^env$/i.test(kind) && /^[A-Za-z_]\w*$/.test(name)) return { kind: "env", name };
    throw new Error("must be env:NAME or file:PATH, not the secret itself");
  });
}

/**
 * Reads the secret that is kept at a place.
 * @throws {Error} that names the place and what mends it.
 */
export function readSecret(
  source: SecretSource,
  sender: Sender,
  environment: Readonly<Record<string, string | undefined>>,
): WebhookSecret {
  const text = readSecretText(source, environment, sender.secretName);
  try {
    return parseSecret(text, sender);
  } catch (error) {
    throw new Error(`${source.kind}:${source.name} ${error instanceof Error ? error.message : "cannot be read"}`);
  }
}

/**
 * @param expected what the error for a missing value asks for
 * @throws {Error} if the file is unreadable, or the value is empty.
 */
export function readSecretText(
  { kind, name }: SecretSource,
  environment: Readonly<Record<string, string | undefined>>,
  expected: string,
): string {
  const text = trimInput((kind === "env" ? environment[name] : readSecretFile(name)) ?? "");
  if (text !== "") return text;
  const problem = kind === "env" ? `env:${showVariableName(name)} is not set` : `file:${name} is empty`;
  throw new Error(`${problem}: set it to ${expected}`);
}

function readSecretFile(path: string): string {
  try {
    return decodeText(readFileSync(path));
  } catch (error) {
    throw new Error(`cannot read file:${showSecretPath(path)}: ${readErrorReason(error)}`);
  }
}

function parseSecret(text: string, { layout, secretName, isCustom }: Sender): WebhookSecret {
  // A custom sender's secret may have one of these prefixes.
  const other = isCustom ? undefined : OTHER_SECRETS.find(([begin]) => begin.test(text))?.[1];
  if (other !== undefined) throw new Error(`contains ${other}: set it to ${secretName}`);
  if (layout.kind === "standard" && text.startsWith("whpk_"))
    return { kind: "public", key: readPublicKey(text.slice(5)) };
  if (layout.kind === "token") checkToken(text, layout);
  const textKey = Buffer.from(text);
  const decoded = layout.kind === "standard" ? readStandardKey(text) : undefined;
  if ((decoded ?? textKey).length < SECRET_BYTES_MIN) {
    throw new Error(`is shorter than ${SECRET_BYTES_MIN} bytes and can be guessed: generate a longer secret`);
  }
  return decoded === undefined ? { kind: "shared", key: textKey } : { kind: "shared", key: decoded, textKey };
}

/** Rejects a token that no request could match. */
function checkToken(text: string, { location }: TokenLayout): void {
  if (!/^[ -~]+$/.test(text)) throw new Error("must be one line of printable ASCII. List several tokens in secrets");
  if ((location === "bearer" || location === "query") && text.includes(" ")) {
    throw new Error("contains a space: set it to the token alone, without a prefix such as Bearer");
  }
  if (location !== "basic") return;
  if (!text.includes(":")) throw new Error("must be USER:PASSWORD, not encoded");
  if (passwordOf(text).length < SECRET_BYTES_MIN) {
    throw new Error(
      `has a password shorter than ${SECRET_BYTES_MIN} bytes, which can be guessed: generate a longer one`,
    );
  }
}

/** The secret part of `USER:PASSWORD`. Some senders put their token in the user name and leave the password empty. */
export function passwordOf(credentials: string): string {
  const colon = credentials.indexOf(":");
  return credentials.slice(colon + 1) || credentials.slice(0, colon);
}

/**
 * Decodes a Standard Webhooks secret. Some senders omit the prefix, and others put `v1,` before it. Returns undefined
 * if only the text itself can be the key, as with Polar's older secrets.
 */
function readStandardKey(text: string): Buffer | undefined {
  const encoded = text.replace(/^(v1,)?whsec_/, "");
  const key = /^[\w+/-]+=*$/.test(encoded) ? Buffer.from(encoded, "base64") : undefined;
  if (encoded === text) return key !== undefined && key.length >= SECRET_BYTES_MIN ? key : undefined;
  if (key === undefined) throw new Error("is not base64 after whsec_: copy the complete signing secret");
  return key;
}

function readPublicKey(text: string): KeyObject {
  const key = readBase64(text);
  if (key?.length !== PUBLIC_KEY_BYTES) {
    throw new Error(`is not ${PUBLIC_KEY_BYTES} bytes of base64 after whpk_: copy the complete public key`);
  }
  return createPublicKey({ key: { kty: "OKP", crv: "Ed25519", x: key.toString("base64url") }, format: "jwk" });
}

/** Undefined = it is no base64. */
function readBase64(text: string): Buffer | undefined {
  const bytes = Buffer.from(text, "base64");
  return bytes.toString("base64").replace(/=+$/, "") === text.replace(/=+$/, "") ? bytes : undefined;
}
