/** Steady requests to a name that changes, over real connections, with a fake clock and a fake resolver. */
import dns from "node:dns";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { isIP, type LookupFunction, Server } from "node:net";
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
const [OLD, NEW, DEAD] = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
const CA = authority("shop");
const [SERVER, CLIENT] = [CA.issue(NAME), CA.issue("sidecar")];
const TLS = { cert: SERVER.certificate, key: SERVER.privateKey, ca: CA.certificate, requestCert: true };
const REQUEST = { method: "POST", path: "/", body: Buffer.alloc(0) };

type Kind = "upstream" | "http" | "https";

// Other systems have only one loopback address.
beforeEach((context) => needsLinux(context));

/** An empty list of `addresses` is a failure. */
function fakeResolver() {
  const resolver = { addresses: [OLD], lookups: 0 };
  const lookup: LookupFunction = (name, { all }, done) => {
    if (isIP(name) !== 0) return void setImmediate(done, null, all ? [{ address: name, family: 4 }] : name, 4);
    resolver.lookups++;
    const error = Object.assign(new Error("getaddrinfo EAI_AGAIN"), { code: "EAI_AGAIN", syscall: "getaddrinfo" });
    const addresses = resolver.addresses.map((address) => ({ address, family: 4 }));
    setImmediate(done, addresses.length === 0 ? error : null, addresses);
  };
  vi.spyOn(dns, "lookup").mockImplementation(lookup as typeof dns.lookup);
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

/** A pool with one connection to the old server. The new server is up too. */
async function openLab(kind: Kind, host = NAME) {
  const folder = freshFolder();
  onTestFinished(() => folder.remove());
  const [port, path] = [await reservePort(), join(folder.path, "shop.sock")];
  /** The server of each connection that carried a request. */
  const connections = new Map<unknown, string>();
  const listen = async (address: string) => {
    const listener: RequestListener = ({ socket }, response) => {
      connections.set(socket, address);
      response.end();
    };
    const server = kind === "https" ? createTlsServer(TLS, listener) : createServer(listener);
    await once(server.listen(host === "unix" && address === OLD ? { path } : { port, host: address }), "listening");
    onTestFinished(() => void server.close());
    return server;
  };
  const [oldServer] = [await listen(OLD), await listen(NEW)];
  const resolver = fakeResolver();
  const request = openPool(kind, host === "unix" ? `unix:${path}` : `${host}:${port}`);
  const outcomes = new Set([await request()]);
  /** Sends requests without a pause for 100 s of the fake clock, and returns what has happened so far. */
  const keepBusy = async () => {
    for (let step = 0; step < 20; step++) {
      vi.advanceTimersByTime(5000);
      await turn();
      outcomes.add(await request());
    }
    return { outcomes: [...outcomes], connections: [...connections.values()] };
  };
  return { resolver, oldServer, keepBusy };
}

const STAYED = { outcomes: [200], connections: [OLD] };

describe.for(["upstream", "http", "https"] as const)("a busy %s connection", (kind) => {
  it("follows its name only once the old server responds with Connection: close", async () => {
    const { resolver, oldServer, keepBusy } = await openLab(kind);
    resolver.addresses = [NEW];
    expect(await keepBusy()).toEqual(STAYED);
    oldServer.prependListener("request", (_, response) => response.setHeader("connection", "close"));
    expect(await keepBusy()).toEqual({ outcomes: [200], connections: [OLD, NEW] });
  });

  it.for([
    ["a DNS outage", []],
    ["a name that points to a dead address", [DEAD]],
  ] as const)("keeps working through %s", async ([, addresses]) => {
    const { resolver, keepBusy } = await openLab(kind);
    resolver.addresses = [...addresses];
    expect(await keepBusy()).toEqual(STAYED);
  });

  it("keeps working after its server has closed the listener", async () => {
    const { oldServer, keepBusy } = await openLab(kind);
    Server.prototype.close.call(oldServer); // the HTTP server's own method also closes idle connections
    expect(await keepBusy()).toEqual(STAYED);
  });
});

it.for([OLD, "unix"])("a connection to %s causes no lookup", async (host) => {
  const { resolver, keepBusy } = await openLab("upstream", host);
  expect(await keepBusy()).toEqual(STAYED);
  expect(resolver.lookups).toBe(0);
});
