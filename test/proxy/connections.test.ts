import { once } from "node:events";
import { Server } from "node:http";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { metricsReader } from "../../src/app/read-metrics.ts";
import { Connections } from "../../src/proxy/http/connections.ts";
import { prometheusText } from "../../src/telemetry/prometheus.ts";
import { guardedService, openGuarded } from "../support/guarded.ts";
import { connectTo, encode, exchange, message, rawUpstream, responseOn } from "./raw-http.ts";

afterEach(() => void vi.restoreAllMocks());

const GET = encode(message("GET / HTTP/1.1", { headers: [["Host", "shop"]] }));

it("closes a connection beyond the limit, with one warning and a metric, until there is room", async () => {
  const { guard } = await guardedService({ env: { ONCEWARD_HTTP_CONNECTIONS_MAX: "2" } });
  const [first, second] = [connectTo(guard.address), connectTo(guard.address)];
  await expect.poll(() => guard.deps.http.connections).toBe(2);
  for (const _ of [1, 2]) expect(await text(connectTo(guard.address))).toBe("");
  expect(guard.warnings).toEqual([expect.stringContaining("raise ONCEWARD_HTTP_CONNECTIONS_MAX")]);
  const metrics = prometheusText(metricsReader(guard.deps)());
  expect(metrics).toMatch(/^onceward_http_connections 2$/m);
  expect(metrics).toMatch(/^onceward_http_rejected_connections_total 2$/m);
  second.write(Buffer.concat(GET));
  expect((await responseOn(second)).statusCode).toBe(200);
  first.destroy();
  await expect.poll(() => guard.deps.http.connections).toBe(1);
  expect((await exchange(guard.address, GET)).status).toBe(200);
});

it.each([
  { descriptors: 1024, clients: 512, upstreams: 256 },
  { descriptors: 20_000, clients: 11_968, upstreams: 5984 },
  { descriptors: 65_536, clients: 16_384, upstreams: 47_104 },
])("by default admits $clients clients with $descriptors descriptors", async ({ descriptors, clients, upstreams }) => {
  const { guard } = await guardedService({});
  const connections = new Connections(guard.deps, descriptors);
  const socket = { on: () => socket, destroy() {} } as never;
  while (guard.deps.http.rejectedConnections === 0) connections.admitClient(socket);
  let opened = 0;
  while (connections.openUpstream(() => socket) !== undefined) opened++;
  expect([guard.deps.http.connections, opened]).toEqual([clients, upstreams]);
});

it.each<[string, (socket: Socket, upstream: Socket) => void]>([
  ["the upstream closes", (_, upstream) => upstream.end()],
  ["the upstream resets", (_, upstream) => upstream.resetAndDestroy()],
  ["the guard destroys", (socket) => socket.destroy()],
])("has room for exactly one more upstream connection after %s one", async (_, end) => {
  const { guard } = await guardedService({});
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", () => {});
  // Two descriptors leave room for one connection.
  const connections = new Connections(guard.deps, 2);
  const hasRoom = () => connections.openUpstream(() => new Socket()) !== undefined;
  connections.openUpstream(() => socket);
  const [[upstream]] = await Promise.all([once(server, "connection"), once(socket, "connect")]);
  expect(hasRoom()).toBe(false);
  end(socket, upstream);
  await new Promise((resolve) => socket.on("close", resolve));
  expect([hasRoom(), hasRoom()]).toEqual([true, false]);
});

it.each(["", "GET / HTTP/1.1\r\nHost: sh"])("responds with 408 to a client that sends only %j", async (sent) => {
  const upstream = await rawUpstream(() => {});
  const { listen } = Server.prototype;
  vi.spyOn(Server.prototype, "listen").mockImplementation(function (this: Server, ...args) {
    // Time runs a thousand times as fast.
    Object.assign(this, { headersTimeout: this.headersTimeout / 1000, connectionsCheckingInterval: 30 });
    return listen.apply(this, args);
  });
  const guard = await openGuarded(upstream.address);
  onTestFinished(() => guard.close());
  const client = connectTo(guard.address);
  client.write(sent);
  expect(await text(client)).toMatch(/^HTTP\/1.1 408 .*#request-timeout/s);
});

it("closes a WebSocket at shutdown, at both ends", async () => {
  const upstream = await rawUpstream(() => {});
  const guard = await openGuarded(upstream.address);
  const client = connectTo(guard.address);
  client.write("GET / HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
  const [, service] = await once(upstream.server, "upgrade");
  service.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
  expect(String(await once(client, "data"))).toMatch(/^HTTP\/1.1 101 /);
  await guard.close(10);
  expect(await Promise.all([text(client), text(service)])).toEqual(["", ""]);
});

it.each([
  ["has not responded", ""],
  ["streams an ordinary response", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n"],
])("closes both connections of a client that leaves an upgrade while the upstream %s", async (_, response) => {
  const upstream = await rawUpstream(() => {});
  const guard = await openGuarded(upstream.address);
  onTestFinished(() => guard.close());
  const client = connectTo(guard.address);
  client.write("GET / HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
  const [, service] = await once(upstream.server, "upgrade");
  service.write(response);
  if (response !== "") {
    await once(client, "data");
    client.write("discarded");
  }
  client.resume().end();
  expect(await text(service)).toBe("");
  await expect.poll(() => guard.deps.http.connections).toBe(0);
});

it("forwards a response that follows the client's half-close of an upgraded connection", async () => {
  const upstream = await rawUpstream(() => {});
  const guard = await openGuarded(upstream.address);
  onTestFinished(() => guard.close());
  const client = connectTo(guard.address);
  client.write("GET / HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");
  const [, service] = await once(upstream.server, "upgrade");
  service.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");
  await once(client, "data");
  service.resume().on("end", () => service.end("output"));
  expect(await text(client.end("input"))).toBe("output");
});

it("aborts an upload that the upstream has accepted early when its client disconnects", async () => {
  const upstream = await rawUpstream(({ socket }) => socket.write("HTTP/1.1 202 OK\r\nContent-Length: 0\r\n\r\n"));
  const guard = await openGuarded(upstream.address);
  onTestFinished(() => guard.close());
  const client = connectTo(guard.address);
  client.write("PUT / HTTP/1.1\r\nHost: shop\r\nContent-Length: 2\r\n\r\na");
  const [[request]] = await Promise.all([once(upstream.server, "request"), responseOn(client)]);
  client.destroy();
  await expect(text(request)).rejects.toThrow("aborted");
});

it.each(["close", "keep-alive"])("finishes an accepted upload after its client has left: %s", async (connection) => {
  const opened = vi.spyOn(Connections.prototype, "openUpstream");
  const upstream = await rawUpstream(({ socket }) => socket.write("HTTP/1.1 202 OK\r\nContent-Length: 0\r\n\r\n"));
  const guard = await openGuarded(upstream.address);
  onTestFinished(() => guard.close());
  const client = connectTo(guard.address);
  const start = "a".repeat(client.writableHighWaterMark);
  client.write(`PUT / HTTP/1.1\r\nHost: shop\r\nConnection: ${connection}\r\nTransfer-Encoding: chunked\r\n\r\n`);
  const [[request]] = await Promise.all([once(upstream.server, "request"), responseOn(client)]);
  const received = text(request).catch(String);
  const toUpstream: Socket = opened.mock.results[0]?.value;
  toUpstream.cork(); // as if the kernel's buffers were full
  client.write(`${start.length.toString(16)}\r\n${start}\r\n`);
  await expect.poll(() => toUpstream.writableNeedDrain, { interval: 1 }).toBe(true);
  client.end("1\r\nz\r\n0\r\n\r\n");
  await expect.poll(() => guard.deps.http.connections).toBe(0);
  toUpstream.uncork();
  expect((await received).replace(start, "…")).toBe("…z");
});
