import type { ServerResponse } from "node:http";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { eventually } from "../../support/eventually.ts";
import {
  type Guarded,
  guardedService,
  openGuarded,
  openService,
  type Seen,
  type Service,
} from "../../support/guarded.ts";

/** Longest that something is waited for, ms. */
const BOUND = { timeout: 20_000 };

let answer: (request: Seen, response: ServerResponse) => void;
let service: Service;
let guard: Guarded;
beforeEach(async () => {
  answer = (_, response) => void response.writeHead(201, { "X-Number": service.seen.length }).end("a receipt");
  service = await openService((request, response) => answer(request, response));
  guard = await openGuarded(service.address);
});
afterEach(async () => {
  await guard.close();
  await service.close();
});

const read = async (response: Promise<Response>) => {
  const { status, headers } = await response;
  const text = await (await response).text();
  const isProblem = headers.get("content-type") === "application/problem+json";
  return { status, headers, text, problem: isProblem ? JSON.parse(text) : undefined };
};
const typeOf = (problem: { type: string } | undefined) => problem?.type.replace(/^.*#/, "");

describe("a request with an Idempotency-Key", () => {
  it("reaches the service once, and those that repeat it get the same answer", async () => {
    const cookies = ["a=1", "b=2"];
    answer = (_, response) => {
      response.writeHead(201, { Location: "/charges/1", Link: ["</a>", "</b>"], "Set-Cookie": cookies, "X-Name": "é" });
      response.end("a receipt");
    };
    const first = await read(guard.post("/charges?now=1", "k"));
    const again = await read(guard.post("/charges?now=1", '"k"'));
    expect(service.seen).toHaveLength(1);
    expect(service.seen[0]).toMatchObject({ method: "POST", url: "/charges?now=1", body: "amount=1" });
    expect(service.seen[0]?.headers).toMatchObject({ "onceward-attempt": "1" });
    expect(service.seen[0]?.headers["onceward-fencing-token"]).toMatch(/^[1-9]\d*$/);
    expect(first.headers.getSetCookie()).toEqual(cookies);
    expect(first.headers.has("idempotent-replayed")).toBe(false);
    for (const { status, text, headers } of [first, again]) {
      expect([status, text, headers.get("location"), headers.get("link")]).toEqual([
        ...[201, "a receipt", "/charges/1", "</a>, </b>"],
      ]);
    }
    expect([again.headers.get("idempotent-replayed"), again.headers.getSetCookie()]).toEqual(["true", []]);
  });

  it("waits while the first one runs, then gets its answer", async () => {
    const held: ServerResponse[] = [];
    answer = (_, response) => void held.push(response);
    const first = read(guard.post("/charges", "k"));
    await eventually(() => held.length === 1, BOUND);
    const second = read(guard.post("/charges", "k"));
    await eventually(() => guard.deps.waiting.waiting === 1, BOUND);
    held[0]?.end("a receipt");
    expect([(await first).text, (await second).text]).toEqual(["a receipt", "a receipt"]);
    expect(service.seen).toHaveLength(1);
  });

  it("is refused with 409 and Retry-After when the first one takes too long", async () => {
    await guard.close();
    guard = await openGuarded(service.address, { http: { routes: [{ wait: "1ms" }] } });
    const held: ServerResponse[] = [];
    answer = (_, response) => void held.push(response);
    const first = read(guard.post("/charges", "k"));
    await eventually(() => held.length === 1, BOUND);
    const { status, headers, problem } = await read(guard.post("/charges", "k"));
    expect([status, typeOf(problem), problem.retryable]).toEqual([409, "in-progress", true]);
    expect(Number(headers.get("retry-after"))).toBeGreaterThan(0);
    held[0]?.end("a receipt");
    await first;
  });

  it("is refused with 422 when it asks for something else than the first one", async () => {
    await read(guard.post("/charges", "k"));
    const others = [
      guard.post("/charges", "k", { body: "amount=2" }),
      guard.post("/refunds", "k"),
      guard.post("/charges?now=1", "k"),
      guard.post("/charges", "k", { headers: { "content-type": "text/html" } }),
    ];
    for (const other of others) {
      const { status, problem } = await read(other);
      expect([status, typeOf(problem), problem.retryable]).toEqual([422, "key-reused", false]);
      expect(problem).toMatchObject({ title: "Unprocessable Entity", status: 422, detail: expect.any(String) });
      expect(problem.instance).toMatch(/^urn:uuid:[\da-f-]{36}$/);
    }
    expect(service.seen).toHaveLength(1);
  });

  it("belongs to its caller: another one with the same key is another request", async () => {
    const texts = ["alice", "bob", "alice"].map(async (name) => {
      return (await guard.post("/charges", "k", { headers: { authorization: `Bearer ${name}` } })).headers.get(
        "x-number",
      );
    });
    const [alice, bob, aliceAgain] = await Promise.all(texts);
    expect(aliceAgain).toBe(alice);
    expect(bob).not.toBe(alice);
  });

  it.each([500, 503])("is held after %i, and a retry gets 409 without waiting for the lease", async (status) => {
    answer = (_, response) => void response.writeHead(status).end("sorry");
    expect(await read(guard.post("/charges", "k"))).toMatchObject({ status, text: "sorry" });
    const { status: next, headers, problem } = await read(guard.post("/charges", "k"));
    expect([next, typeOf(problem), problem.retryable, headers.has("retry-after")]).toEqual([
      ...[409, "outcome-unknown", false, false],
    ]);
    expect(service.seen).toHaveLength(1);
  });

  it.each([401, 408, 425, 429])("is held after %i, which may have come from a provider", async (status) => {
    answer = (_, response) => void response.writeHead(status).end("later");
    const first = await read(guard.post("/charges", "k"));
    expect([first.status, first.text, first.headers.get("x-should-retry")]).toEqual([status, "later", "false"]);
    await guard.advance(10);
    expect([(await guard.post("/charges", "k")).status, service.seen.length]).toEqual([409, 1]);
  });

  it.each([401, 408, 425, 429, 503])("may be sent again after %i if http_retry_on lists it", async (status) => {
    const env = { ONCEWARD_HTTP_RETRY_ON: "401,408,425,429,503" };
    const { service, guard } = await guardedService({ env }, ({ headers }, response) => {
      response.writeHead(headers["onceward-attempt"] === "1" ? status : 200).end();
    });
    expect((await guard.post("/charges", "k")).status).toBe(status);
    await guard.advance(10);
    expect([(await guard.post("/charges", "k")).status, service.seen.length]).toEqual([200, 2]);
  });

  it.each([204, 302, 404, 418])("gets a stored %i again", async (status) => {
    answer = (_, response) => void response.writeHead(status, { location: "/x" }).end(status === 204 ? "" : "no");
    for (const _ of [1, 2]) {
      const { status: got, text } = await read(guard.post("/charges", "k", { redirect: "manual" }));
      expect([got, text]).toEqual([status, status === 204 ? "" : "no"]);
    }
    expect(service.seen).toHaveLength(1);
  });

  it("gets a compressed answer as its caller can read it", async () => {
    const body = gzipSync("a receipt");
    answer = (_, response) => void response.writeHead(200, { "content-encoding": "gzip" }).end(body);
    await read(guard.post("/charges", "k"));
    for (const [coding, found] of [
      ["gzip", "gzip"],
      ["identity", null],
      ["gzip;q=0, br", null],
    ] as const) {
      const { headers, text } = await read(guard.post("/charges", "k", { headers: { "accept-encoding": coding } }));
      expect([headers.get("content-encoding"), text]).toEqual([found, "a receipt"]);
    }
  });

  it("is not repeated where its answer was too long to be kept", async () => {
    const long = "x".repeat(300_000);
    answer = (_, response) => void response.end(long);
    expect((await read(guard.post("/charges", "k"))).text).toBe(long);
    const { status, problem } = await read(guard.post("/charges", "k"));
    expect([status, typeOf(problem)]).toEqual([409, "answer-not-kept"]);
    expect(service.seen).toHaveLength(1);
  });

  it("passes unguarded without a key, and with another method", async () => {
    for (const method of ["POST", "PUT", "PUT"]) {
      const headers: Record<string, string> = method === "PUT" ? { "idempotency-key": "k" } : {};
      await read(fetch(`${guard.url}/charges`, { method, headers, body: "x" }));
    }
    expect(service.seen).toHaveLength(3);
    expect(service.seen.flatMap(({ headers }) => Object.keys(headers)).join()).not.toContain("onceward");
  });
});
