/** Requests that the first released guard recorded, retried after an upgrade that changes their addresses. */
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { CompactSign } from "jose";
import Stripe from "stripe";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { unpackSnapshot } from "../../contract/snapshots.ts";
import { openService, type Service } from "../../support/guarded.ts";
import { killAll, type RunningSidecar, startProcess } from "../../support/sidecar.ts";

const folder = unpackSnapshot("0.1.0-b3cb2b8", "guard");
afterAll(async () => {
  await killAll();
  folder.remove();
});

const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
async function bearer(claims: string) {
  const token = await new CompactSign(Buffer.from(claims)).setProtectedHeader({ alg: "ES256" }).sign(privateKey);
  return { authorization: `Bearer ${token}` };
}

const TENANT = { "x-tenant": "a" };
/** The recorded guard had the scopes `header:authorization` and `jwt:sub`. It stored `execution 1` for these. */
const FINISHED: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "/without-tenant": {},
  "/with-tenant": TENANT,
  "/acp/without-tenant": {},
  "/acp/with-tenant": TENANT,
  "/v1/platform": {},
  "/v1/account": { "stripe-account": "acct_A" },
  "/v1/context": { "stripe-context": "acct_A" },
  "/jwt/user": await bearer('{"sub":"alice"}'),
  "/jwt/organization": await bearer('{"sub":"alice","org_id":"a"}'),
  "/jwt/number": await bearer('{"sub":7}'),
  "/jwt/long-number": await bearer('{"sub":9007199254740993}'),
  "/body-key": TENANT,
};

describe("after an upgrade from b3cb2b8 that adds parts to the scopes", () => {
  let service: Service;
  let sidecar: RunningSidecar;

  function start() {
    const [config, jwks] = [join(folder.path, "onceward.yaml"), join(folder.path, "keys.json")];
    const routes = [
      { match: { path: "/v1/*" }, preset: "stripe" },
      { match: { path: "/acp/*" }, preset: "acp" },
      { match: { path: "/jwt/*" }, scope: "jwt:sub,jwt:org_id" },
      { match: { path: "/body-key" }, key: "json:/id" },
    ];
    writeFileSync(jwks, JSON.stringify({ keys: [publicKey.export({ format: "jwk" })] }));
    const http_scope = "header:authorization,header:x-tenant";
    writeFileSync(config, JSON.stringify({ http_scope, http_retry_on: "none", http: { jwks, audience: [], routes } }));
    const env = {
      ...folder.settings,
      ONCEWARD_CONFIG: config,
      ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
      ONCEWARD_HTTP_UPSTREAM: service.address,
    };
    return startProcess(env);
  }

  async function post(path: string, more: Readonly<Record<string, string>> = TENANT, body = '{"id":1}') {
    const headers = { authorization: "Bearer alice", "idempotency-key": path, ...more };
    const response = await fetch(`http://${sidecar.ready.http}${path}`, { method: "POST", headers, body });
    return `${response.status} ${await response.text()}`;
  }

  function createPayment() {
    const { hostname: host, port } = new URL(`http://${sidecar.ready.http}`);
    const stripe = new Stripe("sk_test_dummy", { host, port, protocol: "http", telemetry: false });
    return stripe.paymentIntents.create({ amount: 1, currency: "eur" }, { idempotencyKey: "k", stripeAccount: "a" });
  }

  const requestsTo = (path: string) => service.seen.filter(({ url }) => url === path);

  beforeAll(async () => {
    service = await openService(({ url }, response) => {
      response.writeHead(Number(url.slice(1)) || 200).end(`execution ${requestsTo(url).length}`);
    });
    sidecar = await start();
    return () => service.close();
  }, 180_000);

  it.each(Object.entries(FINISHED))("%s is replayed", async (path, headers) => {
    expect(await post(path, headers)).toBe("200 execution 1");
    expect(requestsTo(path)).toEqual([]);
  });

  it("a held key stays held", async () => {
    expect(await post("/500")).toMatch(/^409 .*outcome-unknown/);
  });

  it("a retryable request executes again and keeps counting its attempts", async () => {
    await post("/429");
    expect(requestsTo("/429").map(({ headers }) => headers["onceward-attempt"])).toEqual(["2"]);
  });

  it("another tenant can use the key for a different request", async () => {
    for (const _ of [1, 2]) expect(await post("/reused", { "x-tenant": "b" }, "{}")).toBe("200 execution 1");
    expect(requestsTo("/reused")).toHaveLength(1);
  });

  it.each([
    ["/moved", {}],
    ["/moved-tenant", TENANT],
  ])("the stored redirect of %s can now be followed", async (path, headers) => {
    for (const _ of [1, 2]) expect(await post(path, headers)).toBe("200 execution 1");
    expect([requestsTo(path), requestsTo(`/new${path}`).length]).toEqual([[], 1]);
  });

  it("stripe-node throws for a 502 that was stored as problem+json", async () => {
    await expect(createPayment()).rejects.toMatchObject({ code: "service_broke_off" });
    expect(requestsTo("/v1/payment_intents")).toEqual([]);
  });
});
