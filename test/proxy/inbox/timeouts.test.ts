/** The default time limits of a delivery, over real connections and under a fake clock. */
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { readInbox } from "../../../src/config/inbox.ts";
import { Endpoint } from "../../../src/proxy/inbox/endpoint.ts";
import { openService } from "../../support/guarded.ts";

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
  return endpoint.send({ method: "POST", path: "/", headers, body: Buffer.alloc(0) }, () => {});
}

async function openSlowService() {
  const { promise: received, resolve } = Promise.withResolvers<ServerResponse>();
  const { address, close } = await openService((_, response) => resolve(response));
  onTestFinished(close);
  return { address, received };
}

it("waits for an upstream that keeps a request queued for nine minutes", async () => {
  const { address, received } = await openSlowService();
  const delivery = deliver("upstream", {}, address);
  const response = await received;
  vi.advanceTimersByTime(9 * 60_000);
  response.end();
  expect(await delivery).toMatchObject({ kind: "status", status: 200 });
});

it("times out at a url after 30 s, and names the settings to change", async () => {
  const { address, received } = await openSlowService();
  const delivery = deliver("audit", { url: `http://${address}/`, sign: "none" });
  await received;
  vi.advanceTimersByTime(30_000);
  const reason = expect.stringMatching(/^timed out after 30s; the request may still run.*timeout.*concurrency/);
  expect(await delivery).toEqual({ kind: "no_response", reason });
});

it("gives up connecting after 30 s, whatever the timeout", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const delivery = deliver("audit", { url, sign: "none", timeout: "10m" });
  const [socket] = await once(server, "connection");
  vi.advanceTimersByTime(30_000);
  expect(await delivery).toEqual({ kind: "unreachable", reason: "timed out after 30s" });
  socket.destroy();
});
