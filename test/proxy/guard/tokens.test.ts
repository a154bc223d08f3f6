import { generateKeyPairSync, type KeyObject, randomUUID, sign } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { CompactSign, type JWSHeaderParameters, UnsecuredJWT } from "jose";
import { afterAll, describe, expect, it } from "vitest";
import { guardedService } from "../../support/guarded.ts";
import { freshFolder } from "../../support/sidecar.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

const curve = (namedCurve: string) => generateKeyPairSync("ec", { namedCurve });
const [EC, OTHER, ED] = [curve("P-256"), curve("P-256"), generateKeyPairSync("ed25519")];
const RSA = generateKeyPairSync("rsa", { modulusLength: 2048 });
const ALICE = { sub: "alice" };
const DAY_S = 86_400;

const inSeconds = (seconds: number) => Math.floor(Date.now() / 1000) + seconds;
const jwk = ({ publicKey }: { publicKey: KeyObject }, kid?: string) => ({
  ...publicKey.export({ format: "jwk" }),
  kid,
});

function token(claims: object | string, header: JWSHeaderParameters = {}, key: KeyObject | Buffer = EC.privateKey) {
  return new CompactSign(Buffer.from(typeof claims === "string" ? claims : JSON.stringify(claims)))
    .setProtectedHeader({ alg: "ES256", ...header })
    .sign(key, { crit: { custom: true } });
}

/** `send` returns the number of the execution whose response it got, or the status and detail of the error. */
async function open(http: object = {}, keys: readonly object[] = [jwk(EC, "1")]) {
  const jwks = join(folder.path, randomUUID());
  writeFileSync(jwks, JSON.stringify({ keys }));
  const { guard } = await guardedService({ http: { jwks, audience: [], routes: [{ scope: "jwt:sub" }], ...http } });
  const post = async (bearer: Promise<string> | string) =>
    guard.post("/", "k", { headers: { authorization: `Bearer ${await bearer}` } });
  const send = async (bearer: Promise<string> | string) => {
    const { id, status, detail } = JSON.parse(await (await post(bearer)).text());
    return id ?? `${status} ${detail}`;
  };
  return { guard, jwks, post, send };
}

describe("a bearer token", () => {
  it("is verified with every supported algorithm, by any key that could match", async () => {
    const pairs = { ES256: EC, ES384: curve("P-384"), ES512: curve("P-521"), EdDSA: ED, Ed25519: ED };
    const rsa = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"].map((alg) => [alg, RSA] as const);
    const { send } = await open({}, [
      { kty: "future" },
      ...[OTHER, RSA, ...Object.values(pairs)].map((pair) => jwk(pair)),
    ]);
    for (const [alg, { privateKey }] of [...Object.entries(pairs), ...rsa]) {
      expect(await send(token(ALICE, { alg, kid: "only-in-the-token" }, privateKey)), alg).toBe("1");
    }
  });

  const VALID = { ...ALICE, iss: "CN=id,O=shop", aud: ["mail", "payments"] };
  it.each([
    ["http.issuer", () => token({ ...VALID, iss: "CN=id" })],
    ["http.audience", () => token({ ...VALID, aud: "mail" })],
    ["no aud claim", () => token({ ...VALID, aud: undefined })],
    ["has expired", () => token({ ...VALID, exp: inSeconds(-61) })],
    ["not valid yet", () => token({ ...VALID, nbf: inSeconds(600) })],
    ["exp that is not a number", () => token({ ...VALID, exp: "1" })],
    ["not a valid signed", () => token(VALID, { crit: ["custom"], custom: 1 })],
    ["JSON Web Token", () => "opaque"],
    ["not signed by any key", () => token(VALID, {}, OTHER.privateKey)],
    ["unsupported algorithm HS256", () => token(VALID, { alg: "HS256" }, Buffer.alloc(32))],
    ["unsupported algorithm none", () => new UnsecuredJWT(VALID).encode()],
  ])("cannot read a stored response if it is invalid: %s", async (reason, invalid) => {
    const { post, send } = await open({ issuer: VALID.iss, audience: ["payments", "refunds"] });
    expect(await send(token({ ...VALID, nbf: inSeconds(59) }))).toBe("1");
    const response = await post(invalid());
    expect([response.status, response.headers.get("www-authenticate")]).toEqual([401, 'Bearer error="invalid_token"']);
    expect(await response.text()).toContain(reason);
  });

  it("is not verified by a short RSA key that is added later, while the other keys keep working", async () => {
    const short = generateKeyPairSync("rsa", { modulusLength: 1024 });
    const input = [{ alg: "RS256" }, ALICE].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
    const signature = sign("sha256", Buffer.from(input.join(".")), short.privateKey).toString("base64url");
    const { jwks, send } = await open();
    writeFileSync(jwks, JSON.stringify({ keys: [jwk(short), jwk(EC, "1")] }));
    expect(await send([...input, signature].join("."))).toMatch(/^401 .*not signed/);
    expect(await send(token(ALICE))).toBe("1");
  });

  it("may have base64 padding", async () => {
    const { send } = await open();
    expect(await send(`${await token(ALICE)}==`)).toBe("1");
  });

  it("follows the key file through a rotation, a corrupt write and a revocation", async () => {
    const { guard, jwks, send } = await open();
    const rotated = token(ALICE, { kid: "2" }, OTHER.privateKey);
    for (const _ of [1, 2]) expect(await send(rotated)).toMatch(/^401 /);
    expect(guard.warnings).toEqual([expect.stringMatching(/"kid":"2".*update http.jwks/)]);
    writeFileSync(jwks, JSON.stringify({ keys: [jwk(EC, "1"), jwk(OTHER, "2")] }));
    expect(await send(rotated)).toBe("1");
    writeFileSync(jwks, '{"error":"rate limited"}');
    expect(await send(rotated)).toBe("1");
    expect(guard.warnings.at(-1)).toContain("is not a key file");
    writeFileSync(jwks, '{"keys":[]}');
    expect(await send(rotated)).toMatch(/^401 /);
  });

  it("is a stable credential until it expires if it was issued for 30 days or more", async () => {
    const { send } = await open({ routes: [] });
    expect(await send(token({ iat: inSeconds(-360 * DAY_S), exp: inSeconds(5 * DAY_S) }))).toBe("1");
    expect(await send(token({ iat: inSeconds(-20 * DAY_S), exp: inSeconds(5 * DAY_S) }))).toMatch(/^400 /);
    expect(await send(token({ iat: inSeconds(-360 * DAY_S), exp: inSeconds(-DAY_S) }))).toMatch(/^400 /);
  });
});

describe("a scope", () => {
  it("separates tenants by further claims of any name and type, and requires only the first", async () => {
    const { send } = await open({ routes: [{ scope: ["jwt:cognito:username", "jwt:https://shop.example/org"] }] });
    const organizations = [undefined, "a", "b", "alice", { id: 1 }, { id: 2 }];
    const ids = [];
    for (const organization of [...organizations, ...organizations]) {
      ids.push(await send(token({ "cognito:username": "alice", "https://shop.example/org": organization })));
    }
    expect(ids.join("")).toBe("123456123456");
    expect(await send(token({ "https://shop.example/org": "a" }))).toMatch(/^400 .*cognito:username/);
  });

  it("separates users whose numeric ids round to the same double", async () => {
    const { send } = await open();
    const ids = [];
    for (const digit of [2, 3, 2, 3]) ids.push(await send(token(`{"sub":900719925474099${digit}}`)));
    expect(ids.join("")).toBe("1212");
  });

  it("separates hosts, given with commas in the variable", async () => {
    const { guard } = await guardedService({ env: { ONCEWARD_HTTP_SCOPE: "header:authorization, header:Host" } });
    const results = [];
    for (const host of ["a.example", "b.example", "a.example"]) {
      const headers = { host, authorization: "Bearer alice", "idempotency-key": "k" };
      const [response] = await once(request(guard.url, { method: "POST", headers }).end(), "response");
      results.push(await json(response));
    }
    expect(results).toEqual([{ id: "1" }, { id: "2" }, { id: "1" }]);
  });
});
