/** Checks the signature of JSON Web Tokens (RFC 7519) by the public keys of a file (RFC 7517). */
import { constants, createPublicKey, type KeyObject, verify, type webcrypto } from "node:crypto";
import { readFileSync, statSync } from "node:fs";

/** Clocks differ by so much at most, s. */
const SKEW_S = 60;

interface Algorithm {
  readonly digest: string | undefined;
  readonly type: "rsa" | "ec" | "ed25519";
  readonly isPss?: boolean;
}

const ALGORITHMS: Readonly<Record<string, Algorithm>> = {
  RS256: { digest: "sha256", type: "rsa" },
  RS384: { digest: "sha384", type: "rsa" },
  RS512: { digest: "sha512", type: "rsa" },
  PS256: { digest: "sha256", type: "rsa", isPss: true },
  PS384: { digest: "sha384", type: "rsa", isPss: true },
  PS512: { digest: "sha512", type: "rsa", isPss: true },
  ES256: { digest: "sha256", type: "ec" },
  ES384: { digest: "sha384", type: "ec" },
  ES512: { digest: "sha512", type: "ec" },
  EdDSA: { digest: undefined, type: "ed25519" },
};

interface NamedKey {
  readonly id: string | undefined;
  readonly key: KeyObject;
}

type Claims = Readonly<Record<string, unknown>>;

/** Holds the keys of a file, and reads it again when it has changed. */
export class TokenVerifier {
  readonly #path: string;
  #keys: readonly NamedKey[] = [];
  #readAt = Number.NaN;

  /** @param path empty = there is no file, and no token is valid. */
  constructor(path: string) {
    this.#path = path;
  }

  /** The claims of a valid token, or what is wrong with it, as the end of a sentence about it. */
  verify(token: string, nowS: number): Claims | string {
    const [head = "", payload = "", signature = "", ...more] = token.split(".");
    const header = decoded(head);
    const claims = decoded(payload);
    const { alg } = header ?? {};
    const algorithm = typeof alg === "string" && Object.hasOwn(ALGORITHMS, alg) ? ALGORITHMS[alg] : undefined;
    if (claims === undefined || algorithm === undefined || more.length > 0) return "is no signed JSON Web Token";
    const keys = this.#current().filter(({ id, key }) => {
      return (
        key.asymmetricKeyType === algorithm.type && (header?.kid === undefined || id === undefined || id === header.kid)
      );
    });
    const signed = { data: Buffer.from(`${head}.${payload}`), signature: Buffer.from(signature, "base64url") };
    if (!keys.some(({ key }) => isSigned(signed, algorithm, key))) return "is signed by none of the keys in http.jwks";
    if (typeof claims.exp === "number" && claims.exp + SKEW_S < nowS) return "has expired: get a new one";
    if (typeof claims.nbf === "number" && claims.nbf - SKEW_S > nowS) return "is not valid yet";
    return claims;
  }

  /** The last good keys stay in use while the file cannot be read. */
  #current(): readonly NamedKey[] {
    const changedAt = statSync(this.#path, { throwIfNoEntry: false })?.mtimeMs;
    if (changedAt === undefined || changedAt === this.#readAt) return this.#keys;
    this.#readAt = changedAt;
    try {
      this.#keys = readKeys(this.#path);
    } catch {
      // The next change is read again.
    }
    return this.#keys;
  }
}

/** @throws {Error} where the file holds no keys. */
function readKeys(path: string): readonly NamedKey[] {
  const { keys } = JSON.parse(readFileSync(path, "utf8")) as {
    keys: readonly (webcrypto.JsonWebKey & { kid?: string })[];
  };
  return keys
    .filter(({ kty }) => kty !== "oct")
    .map((key) => ({ id: key.kid, key: createPublicKey({ key, format: "jwk" }) }));
}

function isSigned(
  { data, signature }: { readonly data: Buffer; readonly signature: Buffer },
  { digest, type, isPss = false }: Algorithm,
  key: KeyObject,
): boolean {
  const padding = isPss
    ? { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
    : {};
  const encoding = type === "ec" ? ({ dsaEncoding: "ieee-p1363" } as const) : {};
  return verify(digest, data, { key, ...padding, ...encoding }, signature);
}

function decoded(part: string): Claims | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, "base64url").toString());
    return typeof value === "object" && value !== null ? (value as Claims) : undefined;
  } catch {
    return undefined;
  }
}
