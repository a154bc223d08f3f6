import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { BeginRequest__Output } from "../../api/gen/onceward/v1/BeginRequest.ts";
import { FINGERPRINT_JSON_BYTES_MAX } from "../../base/limits.ts";
import { canonicalJson } from "../../domain/canonical-json.ts";
import { BoundaryFilter, countedType } from "./form-boundary.ts";

type Fingerprint = BeginRequest__Output["fingerprint"];

/** Hashes a request's method, path, query, content type and body. The body may be split in any way. */
export class RequestDigest {
  readonly #hash = createHash("sha256");
  readonly #form: BoundaryFilter | undefined;

  constructor({ method, url, headers }: IncomingMessage) {
    const type = headers["content-type"] ?? "";
    this.#hash.update(`${method} ${targetOf(url)}\n${countedType(type)}\n`, "latin1");
    this.#form = BoundaryFilter.of(type, this.#hash);
  }

  update(piece: Buffer): this {
    (this.#form ?? this.#hash).update(piece);
    return this;
  }

  /** Call it once, after the last piece. */
  fingerprint(): Fingerprint {
    this.#form?.end();
    return payload(this.#hash.digest());
  }
}

/** A fingerprint that ignores JSON formatting and property order. A body that is not JSON is hashed byte for byte. */
export function jsonFingerprint({ method, url }: IncomingMessage, body: Buffer): Fingerprint {
  const digest = createHash("sha256").update(`${method} ${targetOf(url)}\n`, "latin1");
  return payload(digest.update(canonical(body) ?? body).digest());
}

/** The path and query of a request target. If the target is an absolute URL, its scheme and host are removed. */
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
