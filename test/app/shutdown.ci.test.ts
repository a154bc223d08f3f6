import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { Agent } from "node:http";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { onceward } from "../cli/process.ts";
import { guardedPod, preStopOf } from "../kubernetes/injector/hooks.ts";
import { event, openReceiver, post, prepareSidecar } from "../proxy/inbox/lab.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import type { Client } from "../support/grpc.ts";
import { needsLinux } from "../support/linux.ts";
import { RedisServer } from "../support/redis-server.ts";
import { writeCredentials } from "../support/secured.ts";
import { openSession } from "../support/session.ts";
import { freshFolder, killAll, startReadyProcess } from "../support/sidecar.ts";
import { sendNow } from "../support/webhook-lab.ts";
import { fresh } from "../support/wire.ts";
import { clientOf, openBalancer, postOn, start, startUnready } from "./shutdown.ts";

/** Finishing then lasts until the test has ended its attempts. */
const LONG_DRAIN = { ONCEWARD_DRAIN: "30s" };
const STARTUP = "?mode=startup";

const folder = freshFolder();
let redis: RedisServer;
beforeAll(async () => {
  redis = await RedisServer.start();
});
afterAll(async () => {
  await killAll();
  await redis.remove();
  folder.remove();
});

/** Starts an attempt, and returns its address and a function that completes it. */
async function beginOn(client: Client) {
  const address = fresh();
  const { attempt } = await client.begin({ address, leaseMs: 600_000 });
  const complete = { address, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED" } as const;
  return { address, complete: async () => (await client.complete(complete)).outcome };
}

function keepAlive(): Agent {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  return agent;
}

describe("startup readiness", () => {
  it("begins without a call or a probe, and outlasts an outage in which a new sidecar is not ready", async () => {
    const own = await RedisServer.start();
    onTestFinished(() => own.remove());
    const first = await start({ ONCEWARD_STORE: own.url() });
    await own.stop();
    await expect.poll(() => first.ready()).toBe(503);
    const second = await startUnready({ ONCEWARD_STORE: own.url() });
    expect([await first.ready(STARTUP), await second.ready(STARTUP)]).toEqual([200, 503]);
    await own.restart();
    await expect.poll(() => second.ready(STARTUP)).toBe(200);
  });

  it("waits for the target of a copy, and ends when the store has moved", async () => {
    const [from, to] = [redis.url(5), redis.url(6)];
    const old = await start({ ONCEWARD_STORE: from });
    await (await beginOn(clientOf(old.listen))).complete();
    expect(await onceward(["copy", from, to])).toMatchObject({ code: 0 });
    const next = await startUnready({ ONCEWARD_STORE: to });
    const readiness = async () => [await old.ready(STARTUP), await next.ready(STARTUP)];
    expect(await readiness()).toEqual([200, 503]);
    expect(await onceward(["copy", from, to, "--finish"])).toMatchObject({ code: 0 });
    await expect.poll(readiness).toEqual([503, 200]);
  });

  it("waits for an empty strict store to be confirmed", async () => {
    const sidecar = await startUnready({ ONCEWARD_STORE: redis.url(7), ONCEWARD_STRICT: "true" });
    expect(await sidecar.ready(STARTUP)).toBe(503);
  });
});

describe("Leaving", () => {
  it("starts with the preStop hook of its own pod, ends connections and leaves readiness alone", async (context) => {
    needsLinux(context);
    const upstream = await openReceiver(context);
    const pod = { K8S_POD_NAME: randomUUID() };
    const proxy = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: upstream.address, ...GUARD_CHOICES };
    const sidecar = await startReadyProcess({ ONCEWARD_STORE: redis.url(), ...proxy, ...pod });
    const agent = keepAlive();
    const call = () => postOn(agent, `http://${sidecar.ready.http}/`);
    const hook = (env: typeof pod) => promisify(execFile)(process.execPath, preStopOf(guardedPod()).slice(1), { env });
    await hook({ K8S_POD_NAME: randomUUID() });
    expect(await call()).toBe("200 keep-alive");
    await hook(pod);
    await expect.poll(sidecar.stdout).toContain('"msg":"leaving');
    expect([await call(), await call()]).toEqual(["200 close", "200 close"]);
    expect((await fetch(`http://${sidecar.ready.ops}/readyz`)).status).toBe(200);
    expect(await (await beginOn(clientOf(sidecar.ready.listen))).complete()).toBe("STORED");
  });

  it.for([
    ["SIGURG", "which a launcher written in Go may forward at any time", { K8S_POD_NAME: randomUUID() }],
    ["SIGWINCH", "outside a pod, where a terminal sends it", {}],
  ] as const)("does not start with %s, %s", async ([signal, , pod], context) => {
    const { upstream, environment } = await prepareSidecar(context, redis.url(), {});
    const sidecar = await startReadyProcess({ ...environment, ...pod });
    sidecar.signal(signal);
    await post(sidecar.ready.http, event("later"));
    await expect.poll(upstream.ids).toEqual(["later"]);
    expect(sidecar.stdout()).not.toContain('"msg":"leaving');
  });

  it("also ends idle connections, and those of earlier requests after their response", async (context) => {
    const { upstream, environment } = await prepareSidecar(context, undefined, {});
    const [sidecar, idle, held] = [await start(environment), keepAlive(), Promise.withResolvers<number>()];
    const url = `http://${sidecar.http}/`;
    const slowAgent = keepAlive();
    for (const agent of [idle, slowAgent]) expect(await postOn(agent, url)).toBe("200 keep-alive");
    upstream.respond = () => held.promise;
    const slow = postOn(slowAgent, url);
    await expect.poll(() => upstream.received).toHaveLength(3);
    const [socket] = Object.values(idle.freeSockets).flat();
    sidecar.leave();
    await expect.poll(() => socket?.destroyed, { timeout: 20_000 }).toBe(true);
    held.resolve(200);
    expect(await slow).toBe("200 close");
  });

  it("is not needed after service-unreachable, while the upstream cannot end a connection", async (context) => {
    const { upstream, environment } = await prepareSidecar(context, undefined, {});
    upstream.respond = (_, response) => void response.writeHead(200, { connection: "close" }).end();
    const [sidecar, agent] = [await start(environment), keepAlive()];
    expect(await postOn(agent, `http://${sidecar.http}/`)).toBe("200 keep-alive");
    upstream.server.close();
    expect(await postOn(agent, `http://${sidecar.http}/`)).toBe("503 close");
  });

  it("leaves the upstream's events to other sidecars, and still delivers to other targets", async (context) => {
    const audit = await openReceiver(context);
    const settings = {
      webhook: { targets: ["upstream", "audit"] },
      targets: { audit: { url: audit.url, sign: "none" } },
    };
    const { upstream, environment } = await prepareSidecar(context, redis.url(), settings);
    const sidecar = await start(environment);
    const held = Promise.withResolvers<number>();
    upstream.respond = () => held.promise;
    await post(sidecar.http!, event("running"));
    await expect.poll(upstream.ids).toEqual(["running"]);
    sidecar.leave();
    held.resolve(200);
    expect((await post(sidecar.http!, event("later"))).status).toBe(200);
    await expect.poll(audit.ids).toEqual(["running", "later"]);
    const other = await openReceiver(context);
    await start({ ...environment, ONCEWARD_HTTP_UPSTREAM: other.address });
    await expect.poll(other.attempts).toEqual(["later@1"]);
    expect(upstream.attempts()).toEqual(["running@1"]);
  });

  it("keeps delivering from the embedded store", async (context) => {
    const { upstream, environment } = await prepareSidecar(context, undefined, {});
    const sidecar = await start(environment);
    sidecar.leave();
    await post(sidecar.http!, event("later"));
    await expect.poll(upstream.ids).toEqual(["later"]);
  });
});

describe("Finishing with a shared store", () => {
  const files = writeCredentials(`${folder.path}/credentials`);
  const { certificate, privateKey } = files.server.good;

  it.each([
    ["TCP", {}],
    ["a Unix socket", { ONCEWARD_LISTEN: `unix:${folder.path}/api.sock` }],
    ["TLS", { ONCEWARD_TLS_CERTIFICATE: certificate, ONCEWARD_TLS_PRIVATE_KEY: privateKey }],
  ])("moves clients on %s to another sidecar when the earlier attempts have ended", async (name, env) => {
    const store = { ONCEWARD_STORE: redis.url(), ...LONG_DRAIN, ...env };
    const [old, next] = [await start(store), await start({ ...store, ONCEWARD_LISTEN: "127.0.0.1:0" })];
    const balancer = await openBalancer(old.listen);
    const credentials = name === "TLS" ? grpc.credentials.createSsl(readFileSync(files.ca)) : undefined;
    const client = clientOf(balancer.address.replace("127.0.0.1", "localhost"), credentials);
    const earlier = await beginOn(client);
    balancer.backend = next.listen;
    const stopped = old.stop();
    await expect.poll(() => old.logged).toContainEqual(expect.objectContaining({ attempts: 1, level: 30 }));
    const later = await beginOn(client);
    const wait = { address: later.address, waitMs: 30_000 };
    const [session, waiting] = [openSession(client), client.begin(wait)];
    const waitingInSession = session.call({ begin: wait });
    await session.call({ get: { address: fresh() } });
    expect(await earlier.complete()).toBe("STORED");
    expect(balancer.routed).toEqual([old.listen]);
    expect(await waitingInSession).toMatchObject({ begin: { outcome: "IN_PROGRESS" } });
    expect(await session.ended).toMatchObject({ code: "UNAVAILABLE" });
    // The old sidecar still listens, and keeps a Session that opens now.
    const direct = openSession(clientOf(old.listen.replace("127.0.0.1", "localhost"), credentials));
    for (const _ of [1, 2]) expect(await direct.call({ get: { address: fresh() } })).toHaveProperty("get");
    expect(await later.complete()).toBe("STORED");
    expect(balancer.routed).toEqual([old.listen, next.listen]);
    expect((await waiting).outcome).toMatch(/REPLAY|IN_PROGRESS/);
    await stopped;
    expect(old.logged.filter(({ attempts }) => attempts !== undefined)).toHaveLength(1);
  });

  it("ends each JSON connection once", async () => {
    const sidecar = await start({ ONCEWARD_STORE: redis.url(), ONCEWARD_WEB_LISTEN: "127.0.0.1:0", ...LONG_DRAIN });
    const [client, agent] = [clientOf(sidecar.listen), keepAlive()];
    const call = () => postOn(agent, `http://${sidecar.web}/onceward.v1.AdminService/GetServerInfo`);
    const earlier = await beginOn(client);
    const stopped = sidecar.stop();
    const later = await beginOn(client);
    expect(await call()).toBe("200 keep-alive");
    await earlier.complete();
    await expect.poll(call).toBe("200 close");
    expect([await call(), await call()]).toEqual(["200 keep-alive", "200 keep-alive"]);
    await later.complete();
    await stopped;
  });
});

describe("Finishing with an inbox", () => {
  it("stores events in the embedded store for the next start, and forwards nothing", async (context) => {
    const webhook = { scheme: "slack" };
    const { upstream, environment } = await prepareSidecar(context, undefined, { webhook, env: LONG_DRAIN });
    const sidecar = await start(environment);
    const running = await beginOn(clientOf(sidecar.listen));
    const stopped = sidecar.stop();
    await expect.poll(() => sidecar.ready()).toBe(503);
    const sent = sendNow("slack", { id: "one", type: "event_callback", event_id: "Ev1" });
    expect((await post(sidecar.http!, sent)).status).toBe(200);
    const handshake = sendNow("slack", { type: "url_verification", challenge: "c" });
    for (const { status, headers } of [await post(sidecar.http!, sent, "/pay"), await post(sidecar.http!, handshake)]) {
      expect([status, headers.get("retry-after")]).toEqual([503, "1"]);
    }
    await running.complete();
    await stopped;
    expect(upstream.ids()).toEqual([]);
    await start(environment);
    await expect.poll(upstream.attempts).toEqual(["one@1"]);
  });

  it.for([
    ["a shared store", () => ({ env: { ONCEWARD_STORE: redis.url() } })],
    ["a store that is deleted with the pod", () => ({ env: { ONCEWARD_EVENT_LOSS_ACKNOWLEDGED: "true" } })],
    ["only synchronous paths", () => ({ webhook: { targets: undefined } })],
  ] as const)("closes the port with %s", async ([, settings], context) => {
    const { environment } = await prepareSidecar(context, undefined, settings());
    const sidecar = await start({ ...environment, ...LONG_DRAIN });
    const running = await beginOn(clientOf(sidecar.listen));
    const stopped = sidecar.stop();
    await expect.poll(() => sidecar.ready()).toBe(503);
    await expect(post(sidecar.http!, event("one"))).rejects.toMatchObject({ cause: { code: "ECONNREFUSED" } });
    await running.complete();
    await stopped;
  });
});

it("logs how many attempts it left, without those that ended through another sidecar", async () => {
  const [sidecar, other] = [await start({ ONCEWARD_STORE: redis.url() }), await start({ ONCEWARD_STORE: redis.url() })];
  const client = clientOf(sidecar.listen);
  const address = fresh();
  const { attempt } = await client.begin({ address });
  await clientOf(other.listen).complete({ address, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED" });
  await Promise.all([beginOn(client), beginOn(client)]);
  await sidecar.close();
  expect(sidecar.logged).toContainEqual(expect.objectContaining({ level: 40, attempts: 2 }));
});
