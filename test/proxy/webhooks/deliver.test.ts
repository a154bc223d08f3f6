import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished, vi } from "vitest";
import { Upstream } from "../../../src/proxy/http/upstream.ts";
import { deliver } from "../../../src/proxy/webhooks/deliver.ts";
import { beginAttempt } from "../../../src/service/attempt.ts";
import { address, HOUR, SECOND } from "../../support/commands.ts";
import { openReference } from "../../support/reference-store.ts";
import { caller, serviceOver } from "../../support/service.ts";
import { freeze } from "../freeze.ts";

/** Starts a delivery without an incoming request, and returns when the upstream has received it. */
async function startDelivery(body: Buffer, timeoutMs = HOUR) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const upstream = new Upstream(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  const [{ store }, at] = [await openReference(), address()];
  const wanted = { address: at, fingerprint: null, lapsePolicy: "TAKE_OVER", waitMs: 0, leaseMs: 100 } as const;
  const begun = await beginAttempt(serviceOver(store), wanted, caller());
  if ("error" in begun || begun.attempt === undefined) throw new Error("the attempt did not start");
  const { attempt } = begun;
  const options = { attempt, digest: "00", rememberMs: HOUR, timeoutMs };
  const delivered = deliver(upstream, { method: "PUT", path: "/in?a=1", headers: ["X-Kept", "yes"], body }, options);
  const [request, response] = (await once(server, "request")) as [IncomingMessage, ServerResponse];
  return { store, at, delivered, request, response };
}

it("sends the request and records the success", async () => {
  const { store, at, delivered, request, response } = await startDelivery(Buffer.from("one two"));
  expect([request.method, request.url, await text(request)]).toEqual(["PUT", "/in?a=1", "one two"]);
  expect(request.headers).toMatchObject({ "x-kept": "yes", "onceward-attempt": "1" });
  response.end();
  expect(await delivered).toMatchObject({ status: 200 });
  expect(store.recordAt(at)).toMatchObject({ state: "succeeded" });
});

it("records a response that arrived while the sidecar was frozen past the timeout", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const { store, at, delivered, response } = await startDelivery(Buffer.from("{}"), SECOND);
  await freeze(SECOND, () => response.end());
  expect(await delivered).toMatchObject({ status: 200 });
  expect(store.recordAt(at)).toMatchObject({ state: "succeeded" });
});

it("closes the connection at the timeout and lets the event be retried", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const { store, at, delivered, response } = await startDelivery(Buffer.from("{}"), SECOND);
  vi.advanceTimersByTime(SECOND);
  await once(response, "close");
  expect(await delivered).toBeUndefined();
  expect(store.recordAt(at)).toMatchObject({ state: "retryable", lastError: "the upstream timed out" });
});
