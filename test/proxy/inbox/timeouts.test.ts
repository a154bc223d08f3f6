/** The default time limits of a delivery, over real connections and under a fake clock. */
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { createServer as createTlsServer } from "node:tls";
import { expect, it, onTestFinished, vi } from "vitest";
import { readInbox } from "../../../src/config/inbox.ts";
import { Endpoint } from "../../../src/proxy/inbox/endpoint.ts";
import { CERTIFICATE, KEY } from "../../support/certificates.ts";
import { openService } from "../../support/guarded.ts";
import { freeze } from "../freeze.ts";

/** Starts a delivery to a target with these settings, and the default for all others. */
function deliver(name: string, fields: object, upstream = "") {
  const target = readInbox({ targets: { [name]: fields } }, [], {}, []).targets.get(name);
  const endpoint = new Endpoint(target ?? expect.unreachable(), upstream);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => {
    vi.useRealTimers();
    endpoint.close();
  });
  const headers = ["Host", "shop", "Content-Length", "0"];
  return endpoint.send(
    { method: "POST", path: "/", headers, body: Buffer.alloc(0), tls: { ca: CERTIFICATE } },
    () => {},
  );
}

async function openSlowService() {
  const { promise: received, resolve } = Promise.withResolvers<ServerResponse>();
  const { address, close } = await openService((_, response) => resolve(response));
  onTestFinished(close);
  return { address, received };
}

it.for(["upstream", "audit"])("waits for the target %s, which queues a request for nine minutes", async (name) => {
  const { address, received } = await openSlowService();
  const delivery = deliver(name, name === "upstream" ? {} : { url: `http://${address}/`, sign: "none" }, address);
  const response = await received;
  vi.advanceTimersByTime(9 * 60_000);
  response.end();
  expect(await delivery).toMatchObject({ kind: "status", status: 200 });
});

it.for([
  ["10m", {}, 600_000],
  ["30s", { timeout: "30s" }, 30_000],
] as const)("times out at a url after %s with %j, and names the settings to change", async ([shown, fields, ms]) => {
  const { address, received } = await openSlowService();
  const delivery = deliver("audit", { url: `http://${address}/`, sign: "none", ...fields });
  await received;
  vi.advanceTimersByTime(ms);
  const reason = expect.stringMatching(`^timed out after ${shown}; the request may still run.*timeout.*concurrency`);
  expect(await delivery).toEqual({ kind: "no_response", reason });
});

it("reads a response that arrived while the sidecar was frozen, instead of timing out", async () => {
  const { address, received } = await openSlowService();
  const delivery = deliver("audit", { url: `http://${address}/`, sign: "none", timeout: "30s" });
  const response = await received;
  await freeze(40_000, () => response.end());
  expect(await delivery).toMatchObject({ kind: "status", status: 200 });
});

it("sends nothing after a freeze while connecting", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const accepted = once(server, "connection");
  await new Promise(setImmediate);
  const delivery = deliver("audit", { url, sign: "none" });
  await freeze(40_000);
  expect(await delivery).toEqual({ kind: "unreachable", reason: "timed out after 30s" });
  const [socket] = await accepted;
  expect(await text(socket)).toBe("");
});

it("sends nothing after a freeze in the TLS handshake", async () => {
  const requests: unknown[] = [];
  const server = createTlsServer({ cert: CERTIFICATE, key: KEY }, (socket) => {
    socket.on("data", (data) => requests.push(data)).on("error", () => {});
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const delivery = deliver("audit", { url, sign: "none" });
  await once(server, "keylog"); // the server is sending its part of the handshake
  await freeze(40_000, () => {});
  expect(await delivery).toEqual({ kind: "unreachable", reason: "timed out after 30s" });
  await once(server.close(), "close");
  expect(requests).toEqual([]);
});

it("gives up connecting after 30 s, whatever the timeout", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const delivery = deliver("audit", { url, sign: "none" });
  const [socket] = await once(server, "connection");
  vi.advanceTimersByTime(30_000);
  expect(await delivery).toEqual({ kind: "unreachable", reason: "timed out after 30s" });
  socket.destroy();
});
