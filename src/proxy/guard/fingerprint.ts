import { createHash, type Hash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { BeginRequest__Output } from "../../api/gen/onceward/v1/BeginRequest.ts";
import { FINGERPRINT_JSON_BYTES_MAX } from "../../base/limits.ts";
import { sha256 } from "../../base/sha256.ts";
import { canonicalJson } from "../../domain/canonical-json.ts";
import { BoundaryFilter, countedType } from "./form-boundary.ts";

type Fingerprint = BeginRequest__Output["fingerprint"];

/** Takes in all that a request asks for: method, path, query, content type and body, piece by piece. */
export class RequestDigest {
  readonly #head: Buffer;
  readonly #form: BoundaryFilter | undefined;
  /** The only piece so far: most bodies are one, and are hashed in one call. */
  #first: Buffer | undefined;
  #hash: Hash | undefined;

  constructor({ method, url, headers }: IncomingMessage) {
    const type = headers["content-type"] ?? "";
    this.#head = Buffer.from(`${method} ${targetOf(url)}\n${countedType(type)}\n`, "latin1");
    this.#form = BoundaryFilter.of(type);
  }

  update(piece: Buffer): void {
    this.#add(this.#form?.take(piece) ?? piece);
  }

  #add(piece: Buffer): void {
    if (this.#hash === undefined && this.#first === undefined) {
      this.#first = piece;
      return;
    }
    this.#hash ??= createHash("sha256")
      .update(this.#head)
      .update(this.#first ?? NOTHING);
    this.#hash.update(piece);
  }

  /** Ends it. */
  fingerprint(): Fingerprint {
    if (this.#form !== undefined) this.#add(this.#form.end());
    return payload(this.#hash?.digest() ?? sha256(Buffer.concat([this.#head, this.#first ?? NOTHING])));
  }
}

const NOTHING = Buffer.alloc(0);

/** A fingerprint that is equal for bodies that are equal as JSON. Any other body counts as it is. */
export function jsonFingerprint({ method, url }: IncomingMessage, body: Buffer): Fingerprint {
  const digest = createHash("sha256").update(`${method} ${targetOf(url)}\n`, "latin1");
  return payload(digest.update(canonical(body) ?? body).digest());
}

/** Path and query. The target may be a whole URL, whose host is no part of what is asked for. */
export function targetOf(url = ""): string {
  const target = url.replace(/^https?:\/\/[^/?#]*/i, "");
  return target === "" || target.startsWith("?") ? `/${target}` : target;
}

function canonical(body: Buffer): string | undefined {
  if (body.length > FINGERPRINT_JSON_BYTES_MAX) return undefined;
  try {
    return canonicalJson(body.toString());
  } catch {
    return undefined;
  }
}

function payload(digest: Buffer): Fingerprint {
  return { source: "payload", payload: digest, algorithm: "" };
}
