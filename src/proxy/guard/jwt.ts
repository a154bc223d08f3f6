/**
 * Verifies bearer tokens. The upstream never sees a request whose response is replayed, so for such a request this is
 * the only authentication.
 */
import { decodeProtectedHeader, errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from "jose";
import { fileVersion } from "../../base/file-version.ts";
import type { HttpSettings } from "../../config/http-routes.ts";
import { JWT_ALGORITHMS, readKeyFile, type VerificationKey } from "../../config/jwks.ts";
import type { Logger } from "../../telemetry/logger.ts";
import { type ThrottledWarn, throttledWarnings } from "../../telemetry/throttled-warnings.ts";

const CLOCK_TOLERANCE_S = 60;
/** Maximum length of a token's `alg` or `kid` when it is quoted in a message, characters. */
const QUOTED_LENGTH_MAX = 100;

/** Holds the keys of `http.jwks`, and reloads them when the file changes. */
export class TokenVerifier {
  readonly #path: string;
  readonly #options: JWTVerifyOptions;
  readonly #logger: Logger;
  readonly #warn: ThrottledWarn;
  #keys: readonly VerificationKey[] = [];
  #version: string | undefined;

  constructor({ jwks, issuer, audience }: HttpSettings, logger: Logger) {
    this.#path = jwks;
    this.#options = {
      clockTolerance: CLOCK_TOLERANCE_S,
      ...(issuer.length > 0 && { issuer: [...issuer] }),
      ...(audience.length > 0 && { audience: [...audience] }),
    };
    this.#logger = logger;
    this.#warn = throttledWarnings(logger);
  }

  /** Returns the claims of a valid token. Otherwise returns the reason, worded to follow "The bearer token". */
  async verify(token: string): Promise<JWTPayload | string> {
    try {
      const { alg = "none", kid } = decodeProtectedHeader(token);
      if (!JWT_ALGORITHMS.includes(alg)) {
        return `uses the unsupported algorithm ${quoted(alg)}. Use one of ${JWT_ALGORITHMS.join(", ")}`;
      }
      // Unlike jose's key sets, try every key that could match, including those without an id.
      const named = this.#currentKeys().filter(({ id }) => kid === undefined || id === undefined || id === kid);
      for (const key of named.filter(({ algorithms }) => algorithms.includes(alg))) {
        const claims = await verifyWith(token, key, this.#options);
        if (claims !== undefined) return claims;
      }
      if (kid !== undefined && !named.some(({ id }) => id === kid)) {
        const message = "a token has an unknown key id; if the provider has rotated its keys, update http.jwks";
        this.#warn("kid", { kid: quoted(kid), path: this.#path }, message);
      }
      return "is not signed by any key in http.jwks";
    } catch (error) {
      return rejectionReason(error);
    }
  }

  /** Reloads the key file if it has changed. The last valid keys stay in use while the file is unreadable. */
  #currentKeys(): readonly VerificationKey[] {
    const version = fileVersion(this.#path);
    if (version === this.#version) return this.#keys;
    this.#version = version;
    const { keys = this.#keys, error, warnings } = readKeyFile(this.#path);
    for (const text of error === undefined ? warnings : [error]) {
      this.#logger.warn({ keysInUse: keys.length }, `http.jwks: ${text}`);
    }
    this.#keys = keys;
    return keys;
  }
}

/** Returns undefined if the key did not sign the token. Throws if the token is invalid for another reason. */
async function verifyWith(
  token: string,
  { key }: VerificationKey,
  options: JWTVerifyOptions,
): Promise<JWTPayload | undefined> {
  try {
    return (await jwtVerify(token, key, options)).payload;
  } catch (error) {
    if (error instanceof errors.JWSSignatureVerificationFailed) return undefined;
    throw error;
  }
}

function rejectionReason(error: unknown): string {
  if (error instanceof errors.JWTExpired) return "has expired. Get a new one";
  if (!(error instanceof errors.JWTClaimValidationFailed)) return "is not a valid signed JSON Web Token";
  if (error.claim === "iss") return "has no iss claim that matches http.issuer";
  if (error.claim === "aud") return "has no aud claim that matches http.audience";
  return error.reason === "invalid" ? `has a claim ${error.claim} that is not a number` : "is not valid yet";
}

function quoted(value: unknown): string {
  return String(value).slice(0, QUOTED_LENGTH_MAX);
}
