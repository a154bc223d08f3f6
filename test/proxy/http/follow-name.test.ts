/** Steady requests to a name that changes, over real connections, with a fake clock and a fake resolver. */
import dns from "node:dns";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { createServer as createTlsServer, type ServerOptions } from "node:https";
import { isIP, type LookupFunction, Server, type Socket } from "node:net";
import { join } from "node:path";
import { setImmediate as turn } from "node:timers/promises";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { readInbox } from "../../../src/config/inbox.ts";
import { send } from "../../../src/proxy/http/send.ts";
import { Upstream } from "../../../src/proxy/http/upstream.ts";
import { Endpoint } from "../../../src/proxy/inbox/endpoint.ts";
import { authority } from "../../support/certificates.ts";
import { needsLinux } from "../../support/linux.ts";
import { reservePort } from "../../support/ports.ts";
import { freshFolder } from "../../support/sidecar.ts";

const NAME = "shop.invalid";
const [OLD, NEW, DEAD, OTHER] = ["127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4"];
const CA = authority("shop");
const [SERVER, CLIENT] = [CA.issue(NAME), CA.issue("sidecar")];
const TLS = { cert: SERVER.certificate, key: SERVER.privateKey, ca: CA.certificate, requestCert: true };
const REQUEST = { method: "POST", path: "/", body: Buffer.alloc(0) };

type Kind = "upstream" | "http" | "https";

// Other systems have only one loopback address.
beforeEach((context) => needsLinux(context));

/** Each lookup takes the next of `answers`, and the last one repeats. An empty answer is a failure. */
function fakeResolver() {
  const resolver = { answers: [[OLD]], silentType: "", lookups: 0, queried: [] as string[] };
  const lookup: LookupFunction = (name, { all }, done) => {
    if (isIP(name) !== 0) return void setImmediate(done, null, all ? [{ address: name, family: 4 }] : name, 4);
    resolver.lookups++;
    const found = (resolver.answers.length > 1 ? resolver.answers.shift() : resolver.answers[0]) ?? [];
    const error = Object.assign(new Error("getaddrinfo EAI_AGAIN"), { code: "EAI_AGAIN", syscall: "getaddrinfo" });
    const addresses = found.map((address) => ({ address, family: 4 }));
    setImmediate(done, found.length === 0 ? error : null, addresses);
  };
  const query = (name: string, type: string, done: (error: unknown) => void) => {
    resolver.queried.push(name);
    if (type !== resolver.silentType) setImmediate(done, { code: dns.NOTFOUND });
  };
  vi.spyOn(dns, "lookup").mockImplementation(lookup as typeof dns.lookup);
  vi.spyOn(dns.Resolver.prototype, "resolve").mockImplementation(query as never); // the response is not read
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
  return resolver;
}

/** Returns a function that sends one request, and returns its status or its failure. */
function openPool(kind: Kind, address: string): () => Promise<unknown> {
  if (kind === "upstream") {
    const upstream = new Upstream(address);
    onTestFinished(() => upstream.close());
    const options = { ...REQUEST, responseBytesMax: 0 };
    return async () => {
      const response = await send(upstream, { ...REQUEST, headers: [] }, options);
      return "status" in response ? response.status : response.error.code;
    };
  }
  const targets = { shop: { url: `${kind}://${address}/`, sign: "none", timeout: "10m" } };
  const endpoint = new Endpoint(readInbox({ targets }, [], {}, []).targets.get("shop") ?? expect.unreachable(), "");
  onTestFinished(() => endpoint.close());
  const tls = { ca: CA.certificate, cert: CLIENT.certificate, key: CLIENT.privateKey };
  const headers = ["Host", address, "Content-Length", "0"];
  return async () => {
    const response = await endpoint.send({ ...REQUEST, headers, tls }, () => {});
    return response.kind === "status" ? response.status : response.reason;
  };
}

/** A pool with one connection per caller to the old server. The new server is up too. */
async function openLab(kind: Kind, { host = NAME, callers = 1, newTls = {} as ServerOptions } = {}) {
  const folder = freshFolder();
  onTestFinished(() => folder.remove());
  const [port, path] = [await reservePort(), join(folder.path, "shop.sock")];
  /** The server of each connection that carried a request. */
  const connections = new Map<unknown, string>();
  const listen = async (address: string, tls: ServerOptions) => {
    const listener: RequestListener = ({ socket }, response) => {
      connections.set(socket, address);
      response.end();
    };
    const server = kind === "https" ? createTlsServer(tls, listener) : createServer(listener);
    await once(server.listen(host === "unix" && address === OLD ? { path } : { port, host: address }), "listening");
    onTestFinished(() => void server.close());
    return server;
  };
  const [oldServer, newServer] = [await listen(OLD, TLS), await listen(NEW, { ...TLS, ...newTls })];
  const resolver = fakeResolver();
  const request = openPool(kind, host === "unix" ? `unix:${path}` : `${host}:${port}`);
  const requests = () => Promise.all(Array.from({ length: callers }, request));
  const outcomes = new Set(await requests());
  /** Sends requests without a pause through the next check of the name, and returns what has happened so far. */
  const keepBusy = async (skipMs = 29_000) => {
    vi.advanceTimersByTime(skipMs);
    for (let step = 0; step < 50; step++) {
      vi.advanceTimersByTime(100);
      for (let turns = 0; turns < 40; turns++) await turn(); // each fake lookup takes one
      for (const outcome of await requests()) outcomes.add(outcome);
    }
    return { outcomes: [...outcomes], connections: [...connections.values()] };
  };
  return { resolver, oldServer, newServer, listen, request, keepBusy };
}

/** The answers of one check. */
const confirmed = (...addresses: string[]) => Array.from({ length: 32 }, (_, n) => [addresses[n % addresses.length]!]);

const MOVED = { outcomes: [200], connections: [OLD, NEW] };
const STAYED = { outcomes: [200], connections: [OLD] };

describe.for(["upstream", "http", "https"] as const)("a busy %s connection", (kind) => {
  it("follows its name to a new server", async () => {
    const { resolver, keepBusy } = await openLab(kind);
    resolver.answers = [[NEW]];
    expect(await keepBusy()).toEqual(MOVED);
  });

  it.for([
    ["a DNS outage", []],
    ["a name that points to a dead address", [DEAD]],
    ["an answer that has its address among others", [NEW, OLD]],
  ] as const)("keeps working through %s", async ([, addresses]) => {
    const { resolver, keepBusy } = await openLab(kind);
    resolver.answers = [[...addresses]];
    expect(await keepBusy()).toEqual(STAYED);
  });

  it("keeps working after its server has closed the listener", async () => {
    const { oldServer, keepBusy } = await openLab(kind);
    Server.prototype.close.call(oldServer); // the HTTP server's own method also closes idle connections
    expect(await keepBusy()).toEqual(STAYED);
  });

  it("stays if the new address closes each connection that it accepts", async () => {
    const { resolver, newServer, keepBusy } = await openLab(kind);
    newServer.on("connection", (socket) => socket.destroy());
    resolver.answers = [[NEW]];
    expect(await keepBusy()).toEqual(STAYED);
  });
});

describe("a busy connection", () => {
  it.for([
    ["has a dead address too", [[DEAD, NEW]]],
    ["then returns a dead address", [...confirmed(NEW), [DEAD]]],
    ["then fails", [...confirmed(NEW), []]],
  ] as const)("moves without a failure to a name that %s", async ([, answers]) => {
    const { resolver, keepBusy } = await openLab("upstream");
    resolver.answers = answers.map((addresses) => [...addresses]);
    expect(await keepBusy()).toEqual(MOVED);
  });

  it.for([
    ["returns its address only now and then", [...confirmed(NEW).slice(1), [OLD]]],
    ["has a server that is not ready among its answers", confirmed(NEW, DEAD)],
    ["fails before the move is confirmed", [[NEW], []]],
  ] as const)("stays if the name %s", async ([, answers]) => {
    const { resolver, keepBusy } = await openLab("upstream");
    resolver.answers = answers.map((addresses) => [...addresses]);
    expect(await keepBusy()).toEqual(STAYED);
  });

  it("and its siblings spread over the new servers as the answers do", async () => {
    const { resolver, listen, keepBusy } = await openLab("upstream", { callers: 4 });
    await listen(OTHER, TLS);
    resolver.answers = confirmed(NEW, OTHER);
    const { outcomes, connections } = await keepBusy();
    expect([outcomes, connections.toSorted()]).toEqual([[200], [OLD, OLD, OLD, OLD, NEW, NEW, OTHER, OTHER]]);
  });

  it("returns to its old server if the new one stops during a long request", async () => {
    const { resolver, oldServer, newServer, request, keepBusy } = await openLab("upstream");
    resolver.answers = [[NEW]];
    const [handler = () => {}] = oldServer.listeners("request");
    const arrived = once(oldServer.removeAllListeners("request"), "request");
    const long = request();
    const [, response] = await arrived;
    oldServer.on("request", handler as RequestListener);
    let hasProbed = false;
    newServer.on("connection", (probe) => probe.on("close", () => (hasProbed = true)));
    vi.advanceTimersByTime(30_000);
    while (!hasProbed) await turn().then(() => vi.advanceTimersByTime(10));
    newServer.close();
    response.end();
    await long;
    expect(await keepBusy(0)).toEqual({ outcomes: [200], connections: [OLD, OLD] });
  });

  it("moves after its old server has closed the listener", async () => {
    const { resolver, oldServer, keepBusy } = await openLab("upstream");
    resolver.answers = [[NEW]];
    Server.prototype.close.call(oldServer);
    expect(await keepBusy()).toEqual(MOVED);
  });

  it("stays if the new address closes a connection after half a second", async () => {
    const { resolver, newServer, keepBusy } = await openLab("upstream");
    newServer.on("connection", (socket) => setTimeout(() => socket.destroy(), 500));
    resolver.answers = [[NEW]];
    expect(await keepBusy()).toEqual(STAYED);
  });

  it("stays if the new address closed the probe while the process was frozen", async () => {
    const { resolver, newServer, keepBusy } = await openLab("upstream");
    const freeze = (socket: Socket) => {
      socket.destroy();
      vi.advanceTimersByTime(1000);
    };
    newServer.on("connection", (socket) => setTimeout(() => setImmediate(freeze, socket), 200));
    resolver.answers = [[NEW]];
    expect(await keepBusy()).toEqual(STAYED);
  });

  it("causes one lookup per check while its name stays, and two probes when it moves", async () => {
    const { resolver, oldServer, newServer, keepBusy } = await openLab("upstream");
    const accepted: string[] = [];
    for (const server of [oldServer, newServer]) server.on("connection", (one) => accepted.push(one.localAddress));
    resolver.lookups = 0;
    await keepBusy();
    expect([resolver.lookups, accepted]).toEqual([1, []]);
    resolver.answers = [[NEW]];
    expect(await keepBusy(25_500)).toEqual(MOVED);
    expect(accepted).toEqual([OLD, NEW, NEW]);
  });

  it("tries the search domains of the environment before it takes a thread", async () => {
    vi.stubEnv("LOCALDOMAIN", "a.invalid b.invalid");
    onTestFinished(() => void vi.unstubAllEnvs());
    const { resolver, keepBusy } = await openLab("upstream");
    await keepBusy();
    expect(new Set(resolver.queried)).toEqual(new Set([NAME, `${NAME}.a.invalid`, `${NAME}.b.invalid`]));
  });

  it("moves once a dead name points to a server", async () => {
    const { resolver, keepBusy } = await openLab("upstream");
    resolver.answers = [...confirmed(DEAD), [NEW]];
    expect(await keepBusy()).toEqual(STAYED);
    expect(await keepBusy(26_500)).toEqual(MOVED);
  });

  it("that opens after a move keeps the address of its own lookup", async () => {
    const { resolver, newServer, keepBusy } = await openLab("upstream");
    resolver.answers = [...confirmed(NEW), [OLD]];
    await keepBusy();
    newServer.prependOnceListener("request", (_, response) => response.setHeader("connection", "close"));
    expect(await keepBusy(0)).toEqual({ outcomes: [200], connections: [OLD, NEW, OLD] });
  });

  it.for([
    ["has a certificate for another name", { cert: CLIENT.certificate, key: CLIENT.privateKey }],
    ["rejects the client's certificate", { ca: authority("other").certificate }],
  ] as const)("stays if the new server %s", async ([, newTls]) => {
    const { resolver, keepBusy } = await openLab("https", { newTls });
    resolver.answers = [[NEW]];
    expect(await keepBusy()).toEqual(STAYED);
  });

  it.for(["A", "AAAA"])("takes no thread for a name whose server ignores %s queries", async (silentType) => {
    const { resolver, keepBusy } = await openLab("upstream");
    Object.assign(resolver, { silentType, lookups: 0 });
    expect(await keepBusy()).toEqual(STAYED);
    expect(resolver.lookups).toBe(0);
  });

  it.for([OLD, "unix", "localhost", "shop.localhost"])("to %s causes no lookup", async (host) => {
    const { resolver, keepBusy } = await openLab("upstream", { host });
    resolver.lookups = 0;
    expect(await keepBusy()).toEqual(STAYED);
    expect(resolver).toMatchObject({ lookups: 0, queried: [] });
  });
});
