import { request } from "node:http";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { type RpcServer, startRpcServer } from "../../../src/server/http/web.ts";
import { openWire, type Wire } from "../../support/wire.ts";

const BEGIN = "/onceward.v1.IdempotencyService/Begin";

let wire: Wire;
let web: RpcServer;
beforeEach(async () => {
  wire = await openWire({ env: { ONCEWARD_WEB_HOSTS: "Payments, payments.shop.svc" } });
  web = await startRpcServer(wire.deps, "127.0.0.1:0");
});
afterEach(async () => {
  await web.stop(0);
  await wire.stop();
});

interface RequestOptions {
  readonly method?: string;
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Sends an empty message with arbitrary headers, including some that fetch does not allow. */
function ask({ method = "POST", path = BEGIN, headers = {} }: RequestOptions) {
  const { hostname, port } = new URL(`http://${web.address}`);
  const { promise, resolve, reject } = Promise.withResolvers<{ status: number; text: string; headers: object }>();
  const options = { hostname, port, method, path, headers: { "content-type": "application/json", ...headers } };
  const sent = request(options, (response) => {
    let text = "";
    response.on("data", (piece) => {
      text += piece;
    });
    response.on("end", () => resolve({ status: response.statusCode ?? 0, text, headers: response.headers }));
  });
  sent.on("error", reject).end(method === "POST" ? "{}" : undefined);
  return promise;
}

/** The response to an empty Begin that passes the HTTP checks. */
const PASSED_HTTP_CHECKS = { status: 400, text: expect.stringContaining("address: is required") };

describe("the HTTP RPC listener", () => {
  it.each([
    { host: "127.0.0.1:7602" },
    { host: "LocalHost" },
    { host: "[::1]:80" },
    { host: "payments:7602" },
    { host: "payments.shop.svc" },
    { origin: "http://localhost:3000" },
    { origin: "https://payments" },
  ])("accepts an allowed Host or Origin: %j", async (headers) => {
    expect(await ask({ headers })).toMatchObject(PASSED_HTTP_CHECKS);
  });

  it.each([
    [{ host: "shop.example" }, "Host shop.example is not allowed: add it to ONCEWARD_WEB_HOSTS, or call 127.0.0.1"],
    [{ host: "127.0.0.1.shop.example" }, "Host 127.0.0.1.shop.example is not allowed"],
    [{ host: "127.0.0.1@shop.example" }, "Host shop.example is not allowed"],
    [{ host: "a b" }, "Host is not an allowed host"],
    [{ origin: "https://shop.example" }, "Origin shop.example is not allowed: add it to ONCEWARD_WEB_HOSTS"],
    [{ origin: "null" }, "Origin is not an allowed host"],
  ])("rejects any other Host or Origin with 403: %j", async (headers, why) => {
    const answer = await ask({ headers });
    expect([answer.status, JSON.parse(answer.text)]).toMatchObject([
      403,
      { code: "permission_denied", message: expect.stringContaining(why) },
    ]);
    expect((await ask({ headers, method: "GET", path: "/" })).status).toBe(403);
  });

  it("serves a one-line description at /", async () => {
    const answer = await ask({ method: "GET", path: "/" });
    expect(answer).toMatchObject({ status: 200, headers: { "content-type": "text/plain; charset=utf-8" } });
    expect(answer.text).toMatch(/^onceward \S+ accepts JSON calls here, .*: see docs\/calling\.md\n$/);
    expect(await ask({ method: "HEAD", path: "/" })).toMatchObject({ status: 200, text: "" });
  });

  it.each([
    [{ method: "GET" }, 405, { allow: "POST" }, "GET is not allowed: use POST"],
    [{ method: "OPTIONS" }, 405, { allow: "POST" }, "use POST"],
    [{ path: "/" }, 405, { allow: "GET, HEAD" }, `a call needs a path, such as ${BEGIN}`],
    [{ path: "/onceward.v1.IdempotencyService/begin" }, 404, {}, `did you mean ${BEGIN}?`],
    [{ path: "/healthz" }, 404, {}, `there is no /healthz: did you mean ${BEGIN}?`],
    [{ path: "/onceward.v1.LeaseService/KeepAlive" }, 404, {}, "KeepAlive is only available over gRPC"],
    [
      { headers: { "content-type": "text/plain" } },
      415,
      { "accept-post": "application/json, application/proto" },
      "--json",
    ],
    [{ headers: { "content-type": "" } }, 415, {}, "Content-Type must be application/json or application/proto"],
    [{ headers: { "content-type": "application/x-www-form-urlencoded" } }, 415, {}, "Content-Type must be"],
    [{ headers: { "content-encoding": "br" } }, 501, { "accept-encoding": "gzip" }, "must be gzip or identity"],
    [{ headers: { "connect-protocol-version": "2" } }, 400, {}, "Connect-Protocol-Version must be 1 or omitted"],
    [{ headers: { "connect-timeout-ms": "5s" } }, 400, {}, "Connect-Timeout-Ms must be a whole number"],
  ])("rejects %j with a message that names the fix", async (asked, status, headers, why) => {
    const answer = await ask(asked);
    expect(answer).toMatchObject({ status, headers });
    expect(JSON.parse(answer.text).message).toContain(why);
  });

  it.each(["application/json; charset=utf-8", "Application/JSON"])("accepts the content type %s", async (type) => {
    expect(await ask({ headers: { "content-type": type } })).toMatchObject(PASSED_HTTP_CHECKS);
  });
});
