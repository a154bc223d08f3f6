import { once } from "node:events";
import http2 from "node:http2";
import { connect } from "node:net";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { type OpsServer, startOpsServer } from "../../../src/server/http/ops.ts";
import type { LeaseStoreStatus, StoreStatus } from "../../../src/store/port.ts";
import type { Point } from "../../../src/telemetry/metric-snapshot.ts";
import { METRICS } from "../../../src/telemetry/metrics.ts";

let status: StoreStatus;
let leases: Pick<LeaseStoreStatus, "kind" | "serving" | "reason">;
let stopping: AbortController;
let points: readonly Point[];
let settings: { fail_open: boolean };
let ops: OpsServer;
beforeEach(async () => {
  const shard = { name: "main", address: "h1:6379", state: "serving", reason: "", slots: 4096 } as const;
  const nothing = { warnings: [], gaps: [] };
  status = { kind: "redis", serving: true, reason: "", shards: [shard], durability: "local", ...nothing };
  leases = { kind: "quorum", serving: true, reason: "" };
  stopping = new AbortController();
  points = [];
  settings = { fail_open: false };
  const metrics = () => [{ metric: METRICS.shardUp, points }];
  const deps = { metrics, status: () => status, leases: () => leases, settings, stopping: stopping.signal };
  ops = await startOpsServer(deps, "127.0.0.1:0");
});
afterEach(() => ops.stop());

async function ask(path: string, method = "GET") {
  const response = await fetch(`http://${ops.address}${path}`, { method });
  return { status: response.status, text: await response.text(), headers: response.headers };
}

/** Sends raw bytes and returns the response's status line. */
function askRaw(bytes: string): Promise<string> {
  const { hostname, port } = new URL(`http://${ops.address}`);
  const socket = connect(Number(port), hostname, () => socket.end(bytes));
  let response = "";
  socket.on("data", (chunk) => {
    response += chunk;
  });
  return new Promise((resolve, reject) => {
    socket.on("error", reject);
    socket.on("close", () => resolve(response.split("\r\n")[0] ?? ""));
  });
}

describe("the ops listener, which serves health checks and metrics,", () => {
  it("reports the port that the system picked", () => {
    expect(ops.address).toMatch(/^127\.0\.0\.1:[1-9]\d*$/);
  });

  it("reports live even when the store is down", async () => {
    status = { ...status, serving: false, reason: "down" };
    expect(await ask("/livez")).toMatchObject({ status: 200, text: "ok\n" });
    expect(await ask("/livez?verbose")).toMatchObject({ status: 200 });
  });

  it("reports ready when only the lease store is down, and names that problem", async () => {
    leases = { kind: "quorum", serving: false, reason: "0 of 3 lease nodes vote" };
    expect(await ask("/readyz")).toMatchObject({ status: 200, text: "ok\nleases: 0 of 3 lease nodes vote\n" });
  });

  it("reports ready while the store is available, and otherwise reports the reason", async () => {
    expect(await ask("/readyz")).toMatchObject({ status: 200, text: "ok\n" });
    const shards = [
      { name: "main", address: "h1:6379", state: "unavailable", reason: "no route", slots: 4096 },
    ] as const;
    status = { ...status, serving: false, reason: "no shard serves", shards };
    expect(await ask("/readyz")).toMatchObject({ status: 503, text: "no shard serves\nmain: no route\n" });
  });

  it("reports ready while only some shards are available, and names those that are down", async () => {
    const shards = [...status.shards, { ...status.shards[0], name: "b", state: "refused", reason: "another table" }];
    status = { ...status, shards: shards as StoreStatus["shards"] };
    expect(await ask("/readyz")).toMatchObject({ status: 200, text: "ok\nb: another table\n" });
  });

  it("reports ready without a store in fail-open mode, unless the store has another shard list", async () => {
    settings.fail_open = true;
    const shards = [{ ...status.shards[0], state: "unavailable", reason: "no route" }] as StoreStatus["shards"];
    status = { ...status, serving: false, reason: "no shard serves", shards };
    const text = "the store is unavailable: effects run unguarded\nmain: no route\n";
    expect(await ask("/readyz")).toMatchObject({ status: 200, text });
    status = { ...status, wrongTable: true };
    expect((await ask("/readyz")).status).toBe(503);
  });

  it("with mode=startup stays ready through an outage, until the store has moved or SIGTERM has come", async () => {
    const statuses = async () => [(await ask("/readyz?mode=startup")).status, (await ask("/readyz")).status];
    const serving = status;
    const outage = { ...status, serving: false, reason: "no route" };
    status = outage;
    expect(await statuses()).toEqual([200, 503]);
    status = { ...outage, wrongTable: true };
    expect(await statuses()).toEqual([503, 503]);
    status = outage;
    expect(await statuses()).toEqual([503, 503]);
    status = serving;
    expect(await statuses()).toEqual([200, 200]);
    stopping.abort();
    expect(await statuses()).toEqual([503, 503]);
  });

  it("reports live but not ready during shutdown", async () => {
    stopping.abort();
    expect(await ask("/readyz")).toMatchObject({ status: 503, text: "stopping\n" });
    expect((await ask("/livez")).status).toBe(200);
  });

  it.each(["/", "/metrics/", "/Livez", "/livez/..%2fmetrics", "/debug/pprof", "//", "///", "//livez"])(
    "returns 404 for %s",
    async (path) => {
      expect(await askRaw(`GET ${path} HTTP/1.1\r\nHost: ops\r\nConnection: close\r\n\r\n`)).toBe(
        "HTTP/1.1 404 Not Found",
      );
    },
  );

  it.each(["POST", "PUT", "DELETE", "OPTIONS"])("rejects %s with 405", async (method) => {
    const answer = await ask("/livez", method);
    expect(answer.status).toBe(405);
    expect(answer.headers.get("allow")).toBe("GET, HEAD");
  });

  it("also serves HTTP/2, for proxies that use it for every port", async () => {
    const session = http2.connect(`http://${ops.address}`);
    const get = async (path: string, method = "GET") => {
      const stream = session.request({ ":path": path, ":method": method });
      const [headers] = await once(stream, "response");
      let body = "";
      for await (const chunk of stream) body += chunk;
      return [headers[":status"], body];
    };
    expect(await get("/readyz")).toEqual([200, "ok\n"]);
    expect(await get("/readyz", "HEAD")).toEqual([200, ""]);
    expect(await get("/livez", "POST")).toEqual([405, "only GET\n"]);
    expect(await get("/metrics")).toEqual([200, ""]);
    stopping.abort();
    expect(await get("/readyz")).toEqual([503, "stopping\n"]);
    session.destroy();
  });

  it("parses a request that arrives byte by byte", async () => {
    const { hostname, port } = new URL(`http://${ops.address}`);
    const socket = connect({ port: Number(port), host: hostname, noDelay: true });
    await once(socket, "connect");
    for (const byte of "PROPFIND /livez HTTP/1.1\r\nHost: ops\r\nConnection: close\r\n\r\n") {
      socket.write(byte);
      await new Promise((resolve) => setImmediate(resolve));
    }
    const [answer] = await once(socket, "data");
    expect(String(answer)).toMatch(/^HTTP\/1\.1 405/);
    socket.destroy();
  });

  it("responds to HEAD like GET, without a body", async () => {
    expect(await ask("/readyz", "HEAD")).toMatchObject({ status: 200, text: "" });
  });

  it("stays up after a request that is not HTTP", async () => {
    expect(await askRaw("hello\r\n\r\n")).toMatch(/^HTTP\/1\.1 400/);
    expect((await ask("/livez")).status).toBe(200);
  });

  it("stops although a connection is kept open", async () => {
    const { hostname, port } = new URL(`http://${ops.address}`);
    const idle = connect(Number(port), hostname);
    await new Promise((resolve) => idle.once("connect", resolve));
    const closed = new Promise((resolve) => idle.once("close", resolve));
    await ops.stop();
    await closed;
  });
});

describe("/metrics", () => {
  it("returns current values in the Prometheus text format", async () => {
    points = [{ attributes: { "onceward.shard": "main" }, value: 1 }];
    const answer = await ask("/metrics");
    expect(answer.headers.get("content-type")).toBe("text/plain; version=0.0.4; charset=utf-8");
    expect(answer.text.split("\n")).toContain('onceward_shard_up{onceward_shard="main"} 1');
    points = [{ attributes: { "onceward.shard": "main" }, value: 0 }];
    expect((await ask("/metrics")).text.split("\n")).toContain('onceward_shard_up{onceward_shard="main"} 0');
  });
});
