import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { type Environment, loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { CERTIFICATE } from "../support/certificates.ts";
import { freshFolder } from "../support/sidecar.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

const FRONT = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:8080", ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:3000" };

const loadAll = (yaml: string, environment: Environment = FRONT) => {
  const file = join(folder.path, "onceward.yaml");
  writeFileSync(file, yaml);
  return loadSettings({ ...environment, ONCEWARD_CONFIG: file }, parseYaml);
};
const load = (yaml: string, environment?: Environment) => loadAll(yaml, environment).settings;

describe("the listener in front of a service", () => {
  it.each([
    ["http://127.0.0.1:3000/", "127.0.0.1:3000"],
    ["localhost:3000", "localhost:3000"],
    ["unix:/run/shop.sock", "unix:/run/shop.sock"],
  ])("finds the service at %s", (text, upstream) => {
    expect(loadSettings({ ...FRONT, ONCEWARD_HTTP_UPSTREAM: text }).settings.http_upstream).toBe(upstream);
  });

  it.each([
    [{ ONCEWARD_HTTP_UPSTREAM: "" }, "ONCEWARD_HTTP_UPSTREAM: is empty: set the address of your service"],
    [{ ONCEWARD_HTTP_LISTEN: "" }, "ONCEWARD_HTTP_UPSTREAM: needs ONCEWARD_HTTP_LISTEN"],
    [{ ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:8080" }, "ONCEWARD_HTTP_UPSTREAM: is ONCEWARD_HTTP_LISTEN itself"],
    [{ ONCEWARD_HTTP_UPSTREAM: "https://shop" }, "must be the service's port without TLS"],
    [{ ONCEWARD_HTTP_UPSTREAM: "3000" }, "must be host:port or unix:/path: write 127.0.0.1:3000"],
    [{ ONCEWARD_HTTP_SCOPE: "authorization" }, "must be like header:authorization, cookie:session, jwt:sub or shared"],
    [{ ONCEWARD_HTTP_SCOPE: "header:cookie" }, "must name one cookie, since others change"],
    [{ ONCEWARD_HTTP_SCOPE: "jwt:sub" }, "http.jwks: is required for a jwt scope"],
    [{ ONCEWARD_HTTP_NAMESPACE: "My Shop" }, "must be a name of up to 63 lower-case letters"],
  ])("is refused with the mend: %j", (environment, why) => {
    expect(() => loadSettings({ ...FRONT, ...environment })).toThrow(why);
  });
});

describe("http.routes", () => {
  it("have defaults, which the preset may change, and end with one for every POST and PATCH", () => {
    const { http } = load("http: { body_max: 1MiB, routes: [{ match: { path: /a }, preset: acp }] }");
    expect(http).toMatchObject({
      body_max: 1024 * 1024,
      routes: [{ path: "/a", required: true, ambiguous: "retry" }, {}],
    });
    expect(http.routes.at(-1)).toMatchObject({
      ...{ methods: ["POST", "PATCH"], path: "/*", mode: "guard", wait: 10_000, ambiguous: "hold", required: false },
      key: { kind: "header", names: ["idempotency-key"] },
    });
  });

  it.each(["ACP", "ａｃｐ", "\"'acp'\""])("get the defaults of a preset that is written as %s", (preset) => {
    const { http } = load(`http: { routes: [{ preset: ${preset} }] }`);
    expect(http.routes[0]).toMatchObject({ preset: "acp", required: true, ambiguous: "retry" });
  });

  it("are the same where the file has no such part, and where that is empty", () => {
    expect(loadSettings({}).settings.http).toEqual(load("http: {}").http);
  });

  it.each([
    ["routes: { a: 1 }", "http.routes: must be a list"],
    ["route: []", "http.route: is not known here: did you mean routes?"],
    ["routes: [{ path: /a }]", "http.routes[0].path: is not known here"],
    ["routes: [{ match: { path: a } }]", "http.routes[0].match.path: must be a path without query"],
    ["routes: [{ match: { methods: [POST, 7] } }]", "http.routes[0].match.methods: must be methods"],
    ["routes: [{ ambiguous: keep }]", "http.routes[0].ambiguous: must be hold, store or retry"],
    ["routes: [{ required: yes }]", "http.routes[0].required: must be true or false: write true"],
    ["routes: [{ wait: 1h }]", "http.routes[0].wait: must be 0ms to 30s, not 1h"],
    ["routes: [{ key: request_id }]", "http.routes[0].key: must be like header:x-request-id, json:/request_id"],
    ["routes: [{ ambiguous_on: [200] }]", "http.routes[0].ambiguous_on: must be statuses from 400 to 599"],
    ["routes: [{ ambiguous_on: [409], retry_on: [200] }]", "http.routes[0].retry_on: must be statuses from 400 to 599"],
    ["routes: [{ ambiguous_on: [409, 429], retry_on: [409] }]", "http.routes[0].ambiguous_on: retry_on also lists 409"],
    ["routes: [{ retry_on: [402, 200] }]", "http.routes[0].retry_on: must be statuses from 400 to 599"],
    ["routes: [{ scope: jwt:sub jwt:org }]", "http.routes[0].scope: must have commas between its parts"],
    ["routes: [{ scope: [header:host, shared] }]", "http.routes[0].scope: can have shared only as its first part"],
    ["routes: [{ scope: [header:host, jwt:org] }]", "http.jwks: is required for a jwt scope"],
    ["issuer: { url: a }", "http.issuer: must be a string or a list of strings"],
    ["routes: [{}, { preset: paypal }]", "http.routes[1].preset: must be ietf, stripe or acp"],
  ])("say what is wrong with %s", (yaml, why) => {
    expect(() => load(`http:\n  ${yaml}\n`)).toThrow(why);
  });

  it("are refused where nothing listens, since requests would pass unguarded", () => {
    expect(() => load("http: { routes: [] }", {})).toThrow("http (in the file): needs ONCEWARD_HTTP_LISTEN");
  });
});

describe("a warning", () => {
  const warned = (yaml: string, environment?: Environment) => loadAll(yaml, environment).hints.map(({ name }) => name);

  it.each([
    ["jwt:sub", "audience: []", ["http.issuer"]],
    ["jwt:sub", "issuer: a, audience: b", []],
    ["jwt:sub", "issuer: [a, b], audience: c", ["http.issuer"]],
    ["[jwt:sub, jwt:iss]", "issuer: [a, b], audience: c", []],
  ])("names what the scope %s with %j leaves unchecked", (scope, fields, names) => {
    const jwks = join(folder.path, "keys.pem");
    writeFileSync(jwks, CERTIFICATE);
    expect(warned(`http_scope: ${scope}\nhttp: { jwks: ${jwks}, ${fields} }`)).toEqual(names);
  });
});

it.each(["", "audience: ", 'audience: ""', 'audience: " "'])(
  "rejects a jwt scope with %j, and names both fixes",
  (field) => {
    const jwks = join(folder.path, "keys.pem");
    writeFileSync(jwks, CERTIFICATE);
    expect(() => load(`http:\n  jwks: ${jwks}\n  routes: [{ scope: jwt:sub }]\n  ${field}`)).toThrow(
      /http\.audience: is required for a jwt scope.* Set your API's audience, or \[\]/,
    );
  },
);

it("rejects a key file that has an RSA key below 2048 bits, and names the fix", () => {
  const jwks = join(folder.path, "short.pem");
  const { publicKey } = generateKeyPairSync("rsa", { modulusLength: 1024 });
  writeFileSync(jwks, `${CERTIFICATE}\n${publicKey.export({ format: "pem", type: "spki" })}`);
  expect(() => load(`http_scope: jwt:sub\nhttp: { jwks: ${jwks}, audience: [] }`)).toThrow(
    /http\.jwks: .*short\.pem .* at least 2048 bits, and remove key 2$/m,
  );
});

it("names every short RSA key for signing, and accepts those for encryption", () => {
  const jwks = join(folder.path, "short.json");
  const short = generateKeyPairSync("rsa", { modulusLength: 1024 }).publicKey.export({ format: "jwk" });
  const start = (...more: object[]) => {
    const keys = [
      generateKeyPairSync("ed25519").publicKey.export({ format: "jwk" }),
      { ...short, use: "enc" },
      { ...short, key_ops: ["wrapKey"] },
      { ...short, alg: "RSA-OAEP" },
    ];
    writeFileSync(jwks, JSON.stringify({ keys: [...keys, ...more] }));
    return load(`http_scope: jwt:sub\nhttp: { jwks: ${jwks}, audience: [] }`);
  };
  expect(() => start()).not.toThrow();
  expect(() => start(short, { ...short, kid: "old", key_ops: ["verify"] })).toThrow('remove key 5 and 6 ("old")');
});
