import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { type Guarded, openGuarded, openService, type Service } from "../../support/guarded.ts";
import { freshFolder } from "../../support/sidecar.ts";

/** Longer than the lease of a request whose fate nobody knows, ms. */
const LAPSE_MS = 11_000;

let status: number;
let service: Service;
let guard: Guarded;
beforeEach(async () => {
  status = 201;
  service = await openService(({ url }, response) => response.writeHead(status).end(`${url} ${service.seen.length}`));
});
afterEach(async () => {
  await guard.close();
  await service.close();
});

const open = async (http: object, env = {}) => {
  guard = await openGuarded(service.address, { http, env });
};
const read = async (response: Promise<Response>) => {
  const { status: got, headers } = await response;
  const text = await (await response).text();
  const value = text.startsWith("{") ? JSON.parse(text) : undefined;
  return { status: got, headers, text, value, reason: value?.type?.replace(/^.*#/, "") };
};
const json = (value: unknown, more = {}) => {
  return { headers: { "content-type": "application/json", ...more }, body: JSON.stringify(value) };
};
const bearer = (claims: object, signature = "x") => {
  const [head, body] = [{ alg: "ES256", kid: "1" }, claims].map((one) =>
    Buffer.from(JSON.stringify(one)).toString("base64url"),
  );
  return `Bearer ${head}.${body}.${signature}`;
};
const nowS = () => Math.floor(Date.now() / 1000);

describe("a route", () => {
  it("that is added later knows the keys from before", async () => {
    await open({});
    const begin = vi.spyOn(guard.deps.store, "begin");
    await read(guard.post("/charges", "k"));
    await guard.close();
    await open({ routes: [{ match: { path: "/charges" }, required: true }] });
    const later = vi.spyOn(guard.deps.store, "begin");
    await read(guard.post("/charges", "k"));
    expect(later.mock.calls[0]?.[0]).toEqual(begin.mock.calls[0]?.[0]);
  });

  it("is the first that matches, and names the records", async () => {
    await open({
      routes: [
        { match: { path: "/orders/{id}/capture" }, operation: "capture", required: true },
        { match: { path: "/health/*" }, mode: "off" },
        { match: { methods: "PUT", path: "/profile" } },
      ],
    });
    const begin = vi.spyOn(guard.deps.store, "begin");
    for (const path of ["/orders/1/capture", "/other"]) await read(guard.post(path, "k"));
    await read(guard.post("/profile", "k", { method: "PUT" }));
    for (const _ of [1, 2]) await read(guard.post("/health/db", "k"));
    expect(begin.mock.calls.map(([{ operation }]) => operation)).toEqual(["capture", "POST", "PUT"]);
    expect(service.seen.map(({ url }) => url)).toEqual([
      ...["/orders/1/capture", "/other", "/profile", "/health/db", "/health/db"],
    ]);
    const { status: refused, reason } = await read(fetch(`${guard.url}/orders/1/capture`, { method: "POST" }));
    expect([refused, reason]).toEqual([400, "key-missing"]);
  });

  it.each(["/orders/1/capture", "//orders/1/./capture/", "/orders/a%2Fb/c%61pture", "/health/../orders/1/capture?x=1"])(
    "is found however its path is written: %s",
    async (path) => {
      const health = { match: { path: "/health/*" }, mode: "off" };
      await open({ routes: [health, { match: { path: "/orders/{id}/capture" }, required: true }] });
      const { hostname, port } = new URL(guard.url);
      const sent = request({ hostname, port, path, method: "POST" }).end();
      const [answer] = await once(sent, "response");
      answer.resume();
      expect(answer.statusCode).toBe(400);
      expect(service.seen).toHaveLength(0);
    },
  );

  it("takes its key from the body", async () => {
    await open({ routes: [{ key: "json:/meta/request_id", scope: "shared" }] });
    const send = (value: unknown) => read(fetch(`${guard.url}/a`, { method: "POST", ...json(value) }));
    const first = await send({ meta: { request_id: "r1" } });
    expect((await send({ meta: { request_id: "r1" } })).text).toBe(first.text);
    expect((await send({ meta: { request_id: "r2" } })).text).not.toBe(first.text);
    expect((await send({ meta: { request_id: {} } })).reason).toBe("key-invalid");
    for (const _ of [1, 2]) expect((await send({ other: "ä" })).status).toBe(201);
    expect(service.seen).toHaveLength(4);
  });

  it.each([
    ["retry", 201, 2],
    ["store", 500, 1],
    ["hold", 409, 1],
  ])("says what becomes of a key after a 500: %s", async (ambiguous, next, calls) => {
    await open({ routes: [{ ambiguous }] });
    status = 500;
    await read(guard.post("/a", "k"));
    status = 201;
    await guard.advance(LAPSE_MS);
    expect((await read(guard.post("/a", "k"))).status).toBe(next);
    expect(service.seen).toHaveLength(calls);
  });

  it("refuses bodies that are too long, and those for which there is no memory", async () => {
    await open({ body_max: "10B", body_memory: "15B" });
    const long = await read(guard.post("/a", "k", { body: "x".repeat(11) }));
    expect([long.status, long.reason, long.value.detail]).toEqual([
      ...[413, "body-too-long", expect.stringContaining("10B")],
    ]);
    await guard.close();
    await open({ body_max: "100B", body_memory: "15B" });
    const never = await read(guard.post("/a", "k", { body: "x".repeat(16) }));
    expect([never.status, never.value.detail]).toEqual([413, expect.stringContaining("http.body_memory")]);
    const headers = {
      authorization: "Bearer bob",
      "idempotency-key": "k",
      expect: "100-continue",
      "content-length": 9,
    };
    const unfinished = request(guard.url, { method: "POST", headers }).on("error", () => {});
    await once(unfinished, "continue");
    const busy = await read(guard.post("/a", "k", { body: "x".repeat(9) }));
    unfinished.destroy();
    expect([busy.status, busy.headers.get("retry-after"), busy.reason]).toEqual([503, "1", "busy"]);
    expect(service.seen).toHaveLength(0);
  });
});

describe("a key", () => {
  it.each(["x".repeat(256), "a\tb", "\xe9", ""])("is refused when it is %j", async (key) => {
    await open({});
    const { status: got, reason } = await read(guard.post("/a", key));
    expect([got, reason]).toEqual([400, "key-invalid"]);
    expect(service.seen).toHaveLength(0);
  });
});

describe("the scope", () => {
  it("has to be there, and to stay", async () => {
    await open({});
    const anonymous = { "idempotency-key": "k" };
    const missing = await read(fetch(`${guard.url}/a`, { method: "POST", headers: anonymous }));
    expect([missing.status, missing.reason]).toEqual([400, "scope-missing"]);
    expect(missing.value.detail).toContain("ONCEWARD_HTTP_SCOPE");
    for (const authorization of [bearer({ exp: nowS() + 3600 }), "AWS4-HMAC-SHA256 Credential=a, Signature=b"]) {
      const { status: got, reason } = await read(guard.post("/a", "k", { headers: { authorization } }));
      expect([got, reason]).toEqual([400, "scope-expires"]);
    }
    expect((await read(guard.post("/a", "k", { headers: { authorization: bearer({ sub: "a" }) } }))).status).toBe(201);
    expect(service.seen).toHaveLength(1);
  });

  it("may be a cookie among others that change", async () => {
    await open({}, { ONCEWARD_HTTP_SCOPE: "cookie:session" });
    const send = (cookie: string) => read(guard.post("/a", "k", { headers: { cookie } }));
    const first = await send("seen=1; session=alice");
    expect((await send("session=alice; seen=2")).text).toBe(first.text);
    expect((await send("session=bob")).text).not.toBe(first.text);
  });

  it("may be a claim of a token, which is verified", async () => {
    const folder = freshFolder();
    const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const jwks = join(folder.path, "keys.json");
    writeFileSync(jwks, JSON.stringify({ keys: [{ ...publicKey.export({ format: "jwk" }), kid: "1" }] }));
    await open({ jwks, audience: [], routes: [{ scope: "jwt:sub" }] });
    const send = (claims: object) => {
      const unsigned = bearer(claims, "").replace(/^Bearer |\.$/g, "");
      const signature = sign("sha256", Buffer.from(unsigned), { key: privateKey, dsaEncoding: "ieee-p1363" });
      const authorization = `Bearer ${unsigned}.${signature.toString("base64url")}`;
      return read(guard.post("/a", "k", { headers: { authorization } }));
    };
    const first = await send({ sub: "alice", exp: nowS() + 60 });
    expect((await send({ sub: "alice", exp: nowS() + 600 })).text).toBe(first.text);
    expect((await send({ sub: "bob", exp: nowS() + 600 })).text).not.toBe(first.text);
    expect(await send({ sub: "alice", exp: nowS() - 600 })).toMatchObject({ status: 401, reason: "scope-invalid" });
    const forged = await read(guard.post("/a", "k", { headers: { authorization: bearer({ sub: "alice" }) } }));
    expect([forged.status, forged.reason]).toEqual([401, "scope-invalid"]);
    folder.remove();
  });
});

describe("a preset", () => {
  it("acp: equal as JSON, its own errors, a fresh call after a 5xx", async () => {
    await open({ routes: [{ preset: "acp" }] });
    const missing = await read(fetch(`${guard.url}/checkout_sessions`, { method: "POST" }));
    expect([missing.status, missing.value]).toEqual([
      ...[400, { type: "invalid_request", code: "idempotency_key_required", message: expect.any(String) }],
    ]);
    const first = await read(guard.post("/checkout_sessions", "k", json({ a: 1, b: 2 })));
    const again = { headers: { "content-type": "text/json" }, body: '{"b": 2.0, "a": 1}' };
    expect((await read(guard.post("/checkout_sessions", "k", again))).text).toBe(first.text);
    const other = json({ a: 1, b: 2, c: null });
    const conflict = await read(guard.post("/checkout_sessions", "k", other));
    expect([conflict.status, conflict.value.code]).toEqual([422, "idempotency_conflict"]);
    const older = json({ a: 2 }, { "api-version": "2026-01-30" });
    expect((await read(guard.post("/checkout_sessions", "k", older))).status).toBe(409);
    expect((await read(guard.post("/checkout_sessions/1", "k", other))).status).toBe(201);
    status = 502;
    await read(guard.post("/checkout_sessions", "k2", json({})));
    status = 201;
    await guard.advance(10);
    expect((await read(guard.post("/checkout_sessions", "k2", json({})))).status).toBe(201);
  });

  it("stripe: a stored 500, and 400 for another request", async () => {
    await open({ routes: [{ preset: "stripe" }] });
    status = 500;
    await read(guard.post("/v1/charges", "k"));
    status = 201;
    expect(await read(guard.post("/v1/charges", "k"))).toMatchObject({ status: 500, text: "/v1/charges 1" });
    const { status: got, value } = await read(guard.post("/v1/charges", "k", { body: "amount=2" }));
    expect([got, value.error.type]).toEqual([400, "idempotency_error"]);
  });
});
