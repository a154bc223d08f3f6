import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { connect } from "node:net";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { OncewardError } from "../../../src/base/errors.ts";
import { eventually } from "../../support/eventually.ts";
import { type Guarded, openGuarded, openService, type Service } from "../../support/guarded.ts";

/** Longest that something is waited for, ms. */
const BOUND = { timeout: 20_000 };
/** Longer than the lease of a request whose fate nobody knows, ms. */
const LAPSE_MS = 11_000;

let held: ServerResponse[];
let service: Service;
let guard: Guarded;
beforeEach(async () => {
  held = [];
  service = await openService((_, response) => void held.push(response));
  guard = await openGuarded(service.address);
});
afterEach(async () => {
  await guard.close();
  await service.close();
});

const reasonOf = async (response: Response) => ((await response.json()) as { type: string }).type.replace(/^.*#/, "");

describe("a guarded request", () => {
  it("goes on when its caller leaves, who finds the answer when it comes back", async () => {
    const leaving = new AbortController();
    const first = guard.post("/charges", "k", { signal: leaving.signal }).catch(() => "left");
    await eventually(() => held.length === 1, BOUND);
    const closed = vi.fn();
    held[0]?.once("close", closed);
    leaving.abort();
    expect(await first).toBe("left");
    const again = guard.post("/charges", "k");
    await eventually(() => guard.deps.waiting.waiting === 1, BOUND);
    expect(closed).not.toHaveBeenCalled();
    held[0]?.end("a receipt");
    expect(await (await again).text()).toBe("a receipt");
    expect(service.seen).toHaveLength(1);
  });

  it("does not reach the service where its caller leaves before all of it has come", async () => {
    const socket = connect(Number(guard.address.split(":")[1]), "127.0.0.1");
    await once(socket, "connect");
    const head = "POST /charges HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer alice\r\nIdempotency-Key: k\r\n";
    socket.write(`${head}Content-Type: text/plain\r\nContent-Length: 8\r\n\r\namou`);
    socket.destroy();
    const again = guard.post("/charges", "k");
    await eventually(() => held.length === 1, BOUND);
    held[0]?.end("a receipt");
    expect(await (await again).text()).toBe("a receipt");
    expect(service.seen.map(({ body }) => body)).toEqual(["amount=1"]);
  });

  it("is held when the service is killed in the middle of it", async () => {
    const first = guard.post("/charges", "k");
    await eventually(() => held.length === 1, BOUND);
    await service.close();
    const answer = await first;
    expect([answer.status, await reasonOf(answer)]).toEqual([502, "service-broke-off"]);
    await guard.advance(LAPSE_MS);
    const next = await guard.post("/charges", "k");
    expect([next.status, await reasonOf(next)]).toEqual([409, "outcome-unknown"]);
  });

  it("is held when the answer breaks off, and the caller sees that it does", async () => {
    const first = guard.post("/charges", "k");
    await eventually(() => held.length === 1, BOUND);
    held[0]?.writeHead(200, { "content-length": 100 }).write("half of a ");
    const answer = await first;
    held[0]?.destroy();
    await expect(answer.text()).rejects.toMatchObject({ cause: { code: "UND_ERR_SOCKET" } });
    await guard.advance(LAPSE_MS);
    expect(await reasonOf(await guard.post("/charges", "k"))).toBe("outcome-unknown");
  });

  it("may be sent again when the service was not there, since it cannot have been carried out", async () => {
    await service.close();
    const first = await guard.post("/charges", "k");
    expect([first.status, first.headers.get("retry-after"), await reasonOf(first)]).toEqual([
      ...[503, "1", "service-unreachable"],
    ]);
    const port = Number(service.address.split(":")[1]);
    service.server.listen(port, "127.0.0.1");
    await once(service.server, "listening");
    const again = guard.post("/charges", "k");
    await eventually(() => held.length === 1, BOUND);
    held[0]?.end("a receipt");
    expect(await (await again).text()).toBe("a receipt");
  });

  it("is refused with 503 and does not reach the service while nothing can be recorded", async () => {
    const { store } = guard.deps;
    const begin = vi.spyOn(store, "begin");
    begin.mockRejectedValue(new OncewardError("STORE_UNAVAILABLE", "no answer", { retryAfterMs: 6000 }));
    const refused = await guard.post("/charges", "k");
    expect([refused.status, refused.headers.get("retry-after"), await reasonOf(refused)]).toEqual([
      ...[503, "6", "store-unavailable"],
    ]);
    begin.mockRestore();
    const again = guard.post("/charges", "k");
    await eventually(() => held.length === 1, BOUND);
    held[0]?.end("a receipt");
    expect(await (await again).text()).toBe("a receipt");
    expect(service.seen).toHaveLength(1);
  });

  it.for([
    { when: "while its caller waits", retryAfterMs: 1, statuses: [200] },
    { when: "after its caller got 503", retryAfterMs: 6000, statuses: [503, 200] },
  ])("is not held if its Begin was written and the store returns after the lease, $when", async (outage) => {
    const { store } = guard.deps;
    const begin = store.begin.bind(store);
    vi.spyOn(store, "begin").mockImplementationOnce(async (...call) => {
      await begin(...call);
      await guard.advance(LAPSE_MS);
      throw new OncewardError("STORE_UNAVAILABLE", "no answer", { retryAfterMs: outage.retryAfterMs });
    });
    service.server.on("request", (_, response) => response.end("a receipt"));
    for (const status of outage.statuses) expect((await guard.post("/charges", "k")).status).toBe(status);
    expect(service.seen).toHaveLength(1);
  });

  it("stays held after a store outage if an earlier request may have executed", async () => {
    const first = guard.post("/charges", "k");
    await eventually(() => held.length === 1, BOUND);
    held[0]?.destroy();
    expect(await reasonOf(await first)).toBe("service-broke-off");
    expect(await reasonOf(await guard.post("/charges", "k"))).toBe("outcome-unknown");
    const unavailable = new OncewardError("STORE_UNAVAILABLE", "no answer", { retryAfterMs: 1 });
    vi.spyOn(guard.deps.store, "begin").mockRejectedValueOnce(unavailable);
    expect(await reasonOf(await guard.post("/charges", "k"))).toBe("outcome-unknown");
    expect(service.seen).toHaveLength(1);
  });

  it("gets its answer though it cannot be recorded, and the recording is repeated", async () => {
    const first = guard.post("/charges", "k");
    await eventually(() => held.length === 1, BOUND);
    const complete = vi.spyOn(guard.deps.store, "complete");
    complete.mockRejectedValueOnce(new OncewardError("STORE_UNAVAILABLE", "no answer", { retryAfterMs: 5500 }));
    held[0]?.end("a receipt");
    expect(await (await first).text()).toBe("a receipt");
    await eventually(() => complete.mock.calls.length === 2, BOUND);
    expect(await (await guard.post("/charges", "k")).text()).toBe("a receipt");
    expect(service.seen).toHaveLength(1);
  });
});
