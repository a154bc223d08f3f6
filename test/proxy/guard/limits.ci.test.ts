/** The real process at its limit of open files, and during a shutdown that clients do nothing to end. */
import { once } from "node:events";
import { expect, it, onTestFinished } from "vitest";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { openClient } from "../../support/grpc.ts";
import { MAIN } from "../../support/program.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { connectTo, encode, message, rawUpstream, responseOn } from "../raw-http.ts";

async function start(upstream: string, descriptors = 1024) {
  const folder = freshFolder();
  onTestFinished(() => killAll().then(folder.remove));
  const env = {
    ONCEWARD_STORE: `embedded:${folder.path}`,
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ...GUARD_CHOICES,
    ONCEWARD_HTTP_UPSTREAM: upstream,
  };
  const sidecar = await startProcess(env, [
    "sh",
    "-c",
    `ulimit -n ${descriptors}; exec "$@"`,
    "sh",
    process.execPath,
    MAIN,
    "serve",
  ]);
  const { ops, listen, http = "" } = sidecar.ready;
  const metric = async (name: string) => {
    const metrics = await (await fetch(`http://${ops}/metrics`)).text();
    return Number(new RegExp(`^onceward_http_${name} (\\d+)`, "m").exec(metrics)?.[1]);
  };
  const expectHealthy = async () => {
    for (const path of ["livez", "readyz"]) expect((await fetch(`http://${ops}/${path}`)).status).toBe(200);
    const client = openClient(listen);
    onTestFinished(() => client.close());
    expect(await client.begin({ address: { key: "order" } })).toMatchObject({ outcome: "STARTED" });
    expect(sidecar.stdout()).toContain("raise the limit of open files");
  };
  return { ...sidecar, http, metric, expectHealthy };
}

const keyed = (path: string) => {
  const headers = Object.entries({ Host: "shop", Authorization: "alice", "Idempotency-Key": path });
  return encode(message(`POST ${path} HTTP/1.1`, { headers }));
};

it("with 1,024 descriptors, 1,200 idle clients leave the probes, the store and admitted clients working", async () => {
  const upstream = await rawUpstream(({ socket }) => socket.write("HTTP/1.1 201 OK\r\nContent-Length: 0\r\n\r\n"));
  const sidecar = await start(upstream.address);
  const first = connectTo(sidecar.http);
  await once(first, "connect");
  for (let n = 1; n < 1200; n++) await once(connectTo(sidecar.http).resume(), "connect");
  await expect.poll(() => sidecar.metric("rejected_connections_total")).toBe(1200 - 512);
  expect(await sidecar.metric("connections")).toBe(512);
  await sidecar.expectHealthy();
  first.write(Buffer.concat(keyed("/charges")));
  expect((await responseOn(first)).statusCode).toBe(201);
});

it("one client that pipelines requests to a hanging upstream cannot use up the descriptors", async () => {
  const upstream = await rawUpstream(() => {});
  const sidecar = await start(upstream.address, 256);
  const second = connectTo(sidecar.http);
  await once(second, "connect");
  connectTo(sidecar.http).write("GET / HTTP/1.1\r\nHost: shop\r\n\r\n".repeat(300));
  await expect.poll(() => sidecar.metric("rejected_connections_total")).toBe(300 + 2 - 192);
  await sidecar.expectHealthy();
  second.write(Buffer.concat(keyed("/charges")));
  expect((await responseOn(second)).statusCode).toBe(503);
});

it("exits after SIGTERM despite a WebSocket, streams, unread responses and unfinished requests", async () => {
  let requests = 0;
  const upstream = await rawUpstream(({ url, socket }) => {
    requests++;
    if (url === "/events") socket.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n");
    if (url === "/large") socket.write(`HTTP/1.1 200 OK\r\n\r\n${"x".repeat(20_000_000)}`);
  });
  upstream.server.on("upgrade", ({ url }, socket) => {
    requests++;
    socket.on("error", () => {}).on("end", () => socket.destroy());
    if (url === "/open") socket.write("HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
  });
  const sidecar = await start(upstream.address);
  const get = (path: string, more = "") => `GET ${path} HTTP/1.1\r\nHost: shop\r\n${more}\r\n`;
  const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n";
  const forwarded = [
    ...["/open", "/hangs"].map((path) => get(path, upgrade)),
    ...["/events", "/large", "/hangs"].flatMap((path) => [get(path), Buffer.concat(keyed(path))]),
    get("/upload", "Content-Length: 9\r\n"),
  ];
  for (const sent of ["", "GET / HT", ...forwarded]) connectTo(sidecar.http).write(sent);
  await expect.poll(() => requests).toBe(forwarded.length);
  sidecar.signal("SIGTERM");
  expect(await sidecar.exited).toEqual({ code: 0, signal: null });
});
