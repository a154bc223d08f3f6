/** Network faults, injected into the sockets and name lookups of a sidecar in this process. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import dns from "node:dns";
import type { LookupFunction, Socket } from "node:net";
import { describe, expect, it, type TestContext, vi } from "vitest";
import { reservePort } from "../../support/ports.ts";
import { event, eventually, type Lab, openLab, openReceiver, QUICK } from "../inbox/lab.ts";

const PAYMENT = { headers: { authorization: "Bearer alice", "idempotency-key": "order-17" }, body: Buffer.from("{}") };

/** Fails the connection of the upstream's first request, as the kernel does once the upstream's host has vanished. */
function vanishAfterFirstRequest({ upstream }: Lab, code: string, { onTestFinished }: TestContext): void {
  const sockets: Socket[] = [];
  const onSocket = (message: unknown) => void sockets.push((message as { socket: Socket }).socket);
  subscribe("net.client.socket", onSocket);
  onTestFinished(() => void unsubscribe("net.client.socket", onSocket));
  upstream.respond = (_, { socket: accepted }) => {
    if (upstream.received.length > 1) return 200;
    const error = Object.assign(new Error(`read ${code}`), { code, syscall: "read" });
    sockets.find(({ localPort }) => localPort === accepted?.remotePort)?.destroy(error);
    return undefined;
  };
}

describe.for(["EHOSTUNREACH", "ENETUNREACH", "ECONNREFUSED"])("%s after the upstream received a request", (code) => {
  it("makes the guard hold the key", async (context) => {
    const lab = await openLab(context, undefined);
    vanishAfterFirstRequest(lab, code, context);
    expect(await lab.post(PAYMENT, "/charges")).toMatchObject({ status: 502 });
    const retry = await lab.post(PAYMENT, "/charges");
    expect([retry.status, retry.text]).toEqual([409, expect.stringContaining("outcome-unknown")]);
    expect(lab.upstream.received).toHaveLength(1);
  });

  it("counts as an attempt on a synchronous webhook path", async (context) => {
    const lab = await openLab(context, undefined, { webhook: { targets: undefined, wait: "10s" } });
    vanishAfterFirstRequest(lab, code, context);
    expect(await lab.post(event("a"))).toMatchObject({ status: 503 });
    await lab.accept(event("a"));
    expect(lab.upstream.attempts()).toEqual(["a@1", "a@2"]);
  });

  it("counts as an attempt in the inbox", async (context) => {
    const lab = await openLab(context, undefined, { targets: { upstream: QUICK } });
    vanishAfterFirstRequest(lab, code, context);
    await lab.accept(event("a"));
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1", "a@2"]);
  });
});

describe("an upstream that cannot be connected to", () => {
  it.for(["127.0.0.1", "localhost", "unix:"])("at %s lets the guard release the key", async (host, context) => {
    const address = host === "unix:" ? "unix:/nonexistent/upstream.sock" : `${host}:${await reservePort()}`;
    const lab = await openLab(context, undefined, { env: { ONCEWARD_HTTP_UPSTREAM: address } });
    for (const _ of ["first", "retry"]) {
      expect((await lab.post(PAYMENT, "/charges")).text).toContain("service-unreachable");
    }
  });
});

describe("a name whose lookup gets no response", () => {
  it("takes one lookup for all requests, whose failure each reports as not sent", async (context) => {
    const silent: Parameters<LookupFunction>[2][] = [];
    const lookup: LookupFunction = (name, { all }, done) => {
      if (name === "silent.invalid") silent.push(done);
      else setImmediate(done, null, all ? [{ address: "127.0.0.1", family: 4 }] : "127.0.0.1", 4);
    };
    const spy = vi.spyOn(dns, "lookup").mockImplementation(lookup as typeof dns.lookup);
    context.onTestFinished(() => spy.mockRestore());
    const receiver = await openReceiver(context);
    const lab = await openLab(context, undefined, {
      env: { ONCEWARD_HTTP_UPSTREAM: "silent.invalid:3000" },
      webhook: { targets: ["upstream", "healthy"] },
      targets: {
        upstream: { ...QUICK, timeout: "50ms" },
        healthy: { url: receiver.url.replace("127.0.0.1", "healthy.invalid"), sign: "none" },
      },
    });
    await lab.accept(event("a"), event("b"), event("c"));
    await eventually(() => expect(lab.metrics().deliveries.unreachable).toBeGreaterThan(5));
    await eventually(() => expect(receiver.received).toHaveLength(3));
    expect(silent).toHaveLength(1);

    const guarded = lab.post(PAYMENT, "/charges");
    const error = Object.assign(new Error("getaddrinfo EAI_AGAIN"), { code: "EAI_AGAIN", syscall: "getaddrinfo" });
    const failing = setInterval(() => silent.pop()?.(error, []), 20);
    context.onTestFinished(() => clearInterval(failing));
    expect((await guarded).text).toMatch(/service-unreachable.*EAI_AGAIN/);
    // The failure is not cached.
    spy.mockClear();
    await eventually(() => expect(spy).toHaveBeenCalled());
  });
});
