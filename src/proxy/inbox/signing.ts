/** Signs a delivery while its body is read, so that the body is not held in memory as a whole. */
import { createHmac } from "node:crypto";
import type { WebhookSecret } from "../../config/webhook-secret.ts";
import { type Sender, type SingleLayout, signsTimestamp } from "../../config/webhook-senders.ts";
import { headersByName, type RawHeaders, valuesOf } from "../http/headers.ts";
import { readClaim } from "../webhooks/schemes.ts";
import { secretIdOf } from "../webhooks/verify.ts";

export interface Signer {
  update(part: Buffer): void;
  /** Call it once, after the whole body. These headers replace those with the same names. */
  headers(): RawHeaders;
}

/** How one signature header is made. */
interface Recipe {
  /** The signed text, split where the body goes. */
  readonly around: readonly string[];
  readonly algorithm?: string | undefined;
  readonly encoding: "hex" | "base64";
  /** Builds the headers from one signature per key. A header with room for one signature gets the first. */
  headers(signatures: readonly string[]): RawHeaders;
}

interface Original {
  readonly headers: RawHeaders;
  /** Undefined if a public key verified the event, or if 0.1.0 stored an event without a signed timestamp. */
  readonly secretId: string | undefined;
}

/** Signs by the Standard Webhooks scheme, once with each secret. */
export function standardSigner(secrets: readonly WebhookSecret[], id: string, nowMs: number): Signer {
  const keys = secrets.flatMap((secret) => (secret.kind === "shared" ? [secret.key] : []));
  return signerOf([standardRecipe(id, secondsOf(nowMs), ["webhook"])], keys);
}

/** The key with this id, if one of the secrets has it. */
export function findKey(secrets: readonly WebhookSecret[], secretId: string | undefined): Buffer | undefined {
  return secrets.flatMap(sharedKeys).find((key) => secretIdOf(key) === secretId);
}

/**
 * Renews a sender's signature with every listed secret that verifies the original, or else with the first one. Returns
 * undefined if the original signature stays.
 */
export function senderSigner(
  sender: Sender,
  secrets: readonly WebhookSecret[],
  { headers, secretId }: Original,
  nowMs: number,
): Signer | undefined {
  const shared = secrets.filter(({ kind }) => kind === "shared");
  const [first] = shared;
  const isByPublicKey = secretId === undefined && shared.length < secrets.length;
  if (first === undefined || isByPublicKey) return undefined;
  const recorded = findKey(shared, secretId);
  if (recorded !== undefined && !signsTimestamp(sender)) return undefined;
  const recipes = senderRecipes(sender, headers, nowMs);
  const fallback = recorded === undefined ? sharedKeys(first) : [recorded];
  if (shared.length === 1) return signerOf(recipes, fallback);
  // The stored id names at most one secret, so the original signatures are checked again.
  const keys = shared.flatMap(sharedKeys);
  const check = checkOriginal(sender, headers, keys);
  const signers = signerOf(recipes, keys);
  return {
    update(part) {
      check.update(part);
      signers.update(part);
    },
    headers() {
      const verified = check.matchingKeys();
      return signers.headers(verified.length > 0 ? verified : fallback);
    },
  };
}

/** A Standard Webhooks sender uses either the decoded secret or its text as the key. */
function sharedKeys(secret: WebhookSecret): readonly Buffer[] {
  if (secret.kind !== "shared") return [];
  return secret.textKey === undefined ? [secret.key] : [secret.key, secret.textKey];
}

/** Finds the keys that made a stored request's signatures, in the order of the signatures. */
function checkOriginal({ layout }: Sender, raw: RawHeaders, keys: readonly Buffer[]) {
  const body = Buffer.alloc(0);
  const claim = layout.kind === "token" ? undefined : readClaim(layout, { headers: headersByName(raw), body }, "");
  const signatures =
    claim === undefined || "header" in claim ? [] : claim.signatures.filter(({ by }) => by === "shared");
  const around = [""];
  for (const piece of signatures[0]?.content ?? []) around.push(piece === body ? "" : `${around.pop()}${piece}`);
  const macs = bodyMacs({ around, algorithm: layout.kind === "single" ? layout.algorithm : undefined }, keys);
  return {
    update: macs.update,
    matchingKeys(): readonly Buffer[] {
      const digests = macs.digests(keys);
      const matching = signatures.flatMap(({ bytes }) => keys[digests.findIndex((mac) => mac.equals(bytes))] ?? []);
      return [...new Set(matching)];
    },
  };
}

function senderRecipes({ layout }: Sender, original: RawHeaders, nowMs: number): readonly Recipe[] {
  const time = secondsOf(nowMs);
  const has = (name: string) => valuesOf(original, name.toLowerCase()).length > 0;
  const single = (form: SingleLayout): Recipe => {
    const { header, prefix, timestamp, algorithm, encoding } = form;
    const inMs = valuesOf(original, timestamp?.toLowerCase() ?? "")[0]?.length === String(nowMs).length;
    const signed = inMs ? String(nowMs) : time;
    const around = form.signed.replaceAll("{timestamp}", signed).split("{body}");
    const others = timestamp === undefined ? [] : [timestamp, signed];
    return { around, algorithm, encoding, headers: ([mac]) => [header, prefix + mac, ...others] };
  };
  switch (layout.kind) {
    case "standard": {
      const prefixes = ["webhook", "svix"].filter((prefix) => has(`${prefix}-signature`));
      const [id] = valuesOf(original, `${prefixes[0]}-id`);
      return id === undefined ? [] : [standardRecipe(id, time, prefixes)];
    }
    case "token":
      return [];
    case "pairs": {
      const { header, between, signature, join } = layout;
      const pairs = (macs: readonly string[]) => [
        `${layout.time}=${time}`,
        ...macs.map((mac) => `${signature}=${mac}`),
      ];
      return [{ around: [time + join, ""], encoding: "hex", headers: (macs) => [header, pairs(macs).join(between)] }];
    }
    case "single": {
      const { alias, legacy } = layout;
      const forms = [layout];
      if (alias !== undefined) forms.push({ ...layout, header: alias });
      if (legacy !== undefined) forms.push({ ...layout, ...legacy });
      const present = forms.filter(({ header }) => has(header));
      return (present.length > 0 ? present : [layout]).map(single);
    }
  }
}

function standardRecipe(id: string, time: string, prefixes: readonly string[]): Recipe {
  return {
    around: [`${id}.${time}.`, ""],
    encoding: "base64",
    headers(signatures) {
      const all = signatures.map((signature) => `v1,${signature}`).join(" ");
      return prefixes.flatMap((name) => [`${name}-id`, id, `${name}-timestamp`, time, `${name}-signature`, all]);
    },
  };
}

/** `headers` can be limited to some of the keys. */
function signerOf(recipes: readonly Recipe[], keys: readonly Buffer[]) {
  const all = recipes.map((recipe) => ({ recipe, macs: bodyMacs(recipe, keys) }));
  return {
    update(part: Buffer): void {
      for (const { macs } of all) macs.update(part);
    },
    headers: (chosen = keys): RawHeaders =>
      all.flatMap(({ recipe, macs }) =>
        recipe.headers(macs.digests(chosen).map((mac) => mac.toString(recipe.encoding))),
      ),
  };
}

/** One HMAC per key. The body is copied only for a template that contains it more than once. */
function bodyMacs({ around, algorithm = "sha256" }: Pick<Recipe, "around" | "algorithm">, keys: readonly Buffer[]) {
  const [before = "", after = "", ...further] = around;
  const macs = keys.map((key) => createHmac(algorithm, key).update(before));
  const copies: Buffer[] = [];
  return {
    update(part: Buffer): void {
      for (const mac of macs) mac.update(part);
      if (further.length > 0) copies.push(Buffer.from(part));
    },
    digests(chosen: readonly Buffer[]): readonly Buffer[] {
      const rest = [after, ...further.flatMap((text) => [...copies, text])];
      return chosen.flatMap((key) => {
        const mac = macs[keys.indexOf(key)];
        for (const piece of rest) mac?.update(piece);
        return mac?.digest() ?? [];
      });
    },
  };
}

function secondsOf(ms: number): string {
  return String(Math.floor(ms / 1000));
}
