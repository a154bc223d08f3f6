import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { alternativeNames } from "../../src/server/tls/peer-certificate.ts";
import { authority } from "../support/certificates.ts";
import { openClient, refusalOf } from "../support/grpc.ts";
import { GRANTED, type SecuredSidecar, startSecured, TOKENS, WORKLOAD } from "../support/secured.ts";
import { freshFolder } from "../support/sidecar.ts";
import { BOUND, bearer, metric, type PairFiles, postJson, rejections, tlsClient } from "./wire.ts";

const ROOT = join(import.meta.dirname, "../..");
const INFO = "AdminService/GetServerInfo";

let sidecar: SecuredSidecar;
/** How long each stalled connection stayed open, ms. They start first, so that their wait overlaps the other tests. */
let stalled: Promise<number[]>;
let afterMaximumAge: ReturnType<typeof firstEventAfterMaximumAge>;
beforeAll(async () => {
  afterMaximumAge = firstEventAfterMaximumAge();
  sidecar = await startSecured();
  const { listen, web } = sidecar.ready;
  stalled = Promise.all([listen, web].flatMap((address) => [stall(address, false), stall(address, true)]));
});
afterAll(() => sidecar.stop());

function portOf(address: string): number {
  return Number(address.split(":")[1]);
}

/** Sends nothing, or a handshake record one byte at a time. */
async function stall(address: string, isTrickling: boolean): Promise<number> {
  const began = performance.now();
  const socket = connect(portOf(address), "127.0.0.1").on("error", () => {});
  if (isTrickling) socket.write(Buffer.from([0x16, 3, 1, 0x10, 0]));
  const timer = setInterval(() => isTrickling && socket.write("\u0001"), 500);
  await new Promise((resolve) => socket.resume().once("close", resolve));
  clearInterval(timer);
  return performance.now() - began;
}

/** Holds a stream open until the sidecar's first ping, which comes after 20 s, or until the connection closes. */
async function firstEventAfterMaximumAge() {
  const other = await startSecured({ env: { ONCEWARD_CONNECTION_AGE_MAX: "10s" } });
  const session = connectHttp2(other.address, { ca: readFileSync(other.files.ca) }).on("error", () => {});
  const headers = { ":method": "POST", ":path": "/grpc.health.v1.Health/Watch", "content-type": "application/grpc" };
  const watch = session.request(headers).on("error", () => {});
  watch.resume().end(Buffer.alloc(5));
  const event = await new Promise((resolve) => {
    for (const name of ["ping", "close"]) session.once(name, () => resolve(name));
  });
  const wasClosing = session.closed;
  session.destroy();
  await other.stop();
  return { wasClosing, event };
}

/** What `buf curl` prints for a gRPC call. It finds the method by reflection. */
function buf(url: string, ...options: string[]): Promise<string> {
  const args = ["curl", "--protocol", "grpc", "--data", "{}", ...options, url];
  return new Promise((resolve) => {
    execFile(join(ROOT, "node_modules/.bin/buf"), args, (_, stdout, stderr) => resolve(stdout + stderr));
  });
}

function clientWith(secured: SecuredSidecar, pair?: PairFiles) {
  const client = tlsClient(secured, pair);
  onTestFinished(() => client.close());
  return client;
}

async function started(options: Parameters<typeof startSecured>[0]): Promise<SecuredSidecar> {
  const other = await startSecured(options);
  onTestFinished(() => other.stop());
  return other;
}

describe("buf curl", () => {
  const call = (method: string, ...options: string[]) =>
    buf(`${sidecar.address}/${method}`, "--cacert", sidecar.files.ca, ...options);

  it("authenticates with a token or a certificate", async () => {
    const { certificate, privateKey } = sidecar.files.client.good;
    const byToken = await call(`onceward.v1.${INFO}`, "--header", `authorization: Bearer ${TOKENS.observer}`);
    expect(JSON.parse(byToken).caller).toEqual({ name: "observer", role: "observer", namespaces: GRANTED });
    const byCertificate = await call(`onceward.v1.${INFO}`, "--cert", certificate, "--key", privateKey);
    expect(JSON.parse(byCertificate).caller).toMatchObject({ name: "workload", role: "caller" });
  });

  it("reaches health and reflection without a credential, and nothing else", async () => {
    expect(await call("grpc.health.v1.Health/Check")).toContain("SERVING");
    expect(await call(`onceward.v1.${INFO}`)).toContain("no token and no client certificate");
    for (const path of ["livez", "readyz"]) expect((await fetch(`http://${sidecar.ready.ops}/${path}`)).ok).toBe(true);
  });

  it("is told to use TLS if it sends plaintext, even with a valid token", async () => {
    const options = ["--http2-prior-knowledge", "--schema", join(ROOT, "proto/onceward.binpb")];
    const url = `http://${sidecar.ready.listen}/onceward.v1.${INFO}`;
    expect(await buf(url, ...options, "--header", `authorization: Bearer ${TOKENS.root}`)).toContain(
      "accepts only TLS",
    );
  });
});

describe("a client certificate", () => {
  it.each([
    ["expired", "has expired", "invalid_certificate"],
    ["foreign", "is not signed by a CA in the sidecar's ONCEWARD_TLS_CLIENT_CA", "invalid_certificate"],
    ["unlisted", "is not in the sidecar's access file", "unknown_certificate"],
    ["missing", "no token and no client certificate", "no_credential"],
  ] as const)("that is %s fails with its cause over gRPC and JSON", async (kind, cause, reason) => {
    const pair = kind === "missing" ? undefined : sidecar.files.client[kind];
    const before = await rejections(sidecar, reason);
    const message = expect.stringContaining(cause);
    expect(await refusalOf(clientWith(sidecar, pair).getStats({}))).toMatchObject({ code: "UNAUTHENTICATED", message });
    expect(await postJson(sidecar, INFO, {}, { pair })).toMatchObject({ status: 401, body: { message } });
    expect(await rejections(sidecar, reason)).toBe(before + 2);
  });

  it("may be signed by an intermediate CA", async () => {
    const intermediate = sidecar.files.issuer.intermediate("Intermediate");
    const { certificate, privateKey } = intermediate.issue(WORKLOAD);
    const pair = sidecar.files.writePair("chained", {
      certificate: certificate + intermediate.certificate,
      privateKey,
    });
    expect(await clientWith(sidecar, pair).getServerInfo({})).toMatchObject({ caller: { name: "workload" } });
    expect(await postJson(sidecar, INFO, {}, { pair })).toMatchObject({ body: { caller: { name: "workload" } } });
  });

  it("is rejected with the fix if the sidecar has its intermediate CA without the root", async () => {
    const own = await startSecured();
    onTestFinished(() => own.stop());
    const intermediate = authority("Other root").intermediate("Intermediate");
    await own.reloadAfter(() => own.files.write("ca.crt", own.files.issuer.certificate + intermediate.certificate));
    const { body } = await postJson(own, INFO, {}, { pair: own.files.writePair("leaf", intermediate.issue(WORKLOAD)) });
    expect(body.message).toContain("append its root CA");
  });

  it.each([`${WORKLOAD}/more`, `spiffe://evil/a, URI:${WORKLOAD}`])("is matched whole, unlike %s", async (name) => {
    const pair = sidecar.files.writePair("similar", sidecar.files.issuer.issue("similar", { names: [name] }));
    expect(await refusalOf(clientWith(sidecar, pair).getStats({}))).toMatchObject({ code: "UNAUTHENTICATED" });
  });

  it("has URI and DNS names, which may be quoted", () => {
    const list = 'DNS:Pay.Example, IP Address:10.0.0.1, URI:"a://b\\u002c URI:c://d", email:x@y, URI:e://f';
    expect(alternativeNames(list)).toEqual(["DNS:pay.example", "URI:a://b, URI:c://d", "URI:e://f"]);
  });

  it("is overridden by a token, valid or not", async () => {
    const { good, expired } = sidecar.files.client;
    const info = (pair: PairFiles, token: string) => clientWith(sidecar, pair).getServerInfo({}, bearer(token));
    expect(await info(good, TOKENS.observer)).toMatchObject({ caller: { name: "observer" } });
    expect(await info(expired, TOKENS.observer)).toMatchObject({ caller: { name: "observer" } });
    expect(await refusalOf(info(good, TOKENS.unknown))).toMatchObject({ code: "UNAUTHENTICATED" });
  });

  it("has all rights without an access file, where a token has none", async () => {
    const other = await started({ env: { ONCEWARD_ACCESS: "" } });
    expect(await clientWith(other, other.files.client.unlisted).getServerInfo({})).toMatchObject({
      caller: { name: "spiffe://shop/unlisted", role: "operator", namespaces: ["*"] },
    });
    for (const pair of [undefined, other.files.client.foreign]) {
      const call = clientWith(other, pair).getStats({}, bearer(TOKENS.root));
      expect(await refusalOf(call)).toMatchObject({ code: "UNAUTHENTICATED" });
    }
  });
});

describe("a TLS listener", () => {
  it("tells a plaintext JSON client to use TLS", async () => {
    const before = await rejections(sidecar, "plaintext");
    const response = await fetch(`http://${sidecar.ready.web}/onceward.v1.${INFO}`, { method: "POST", body: "{}" });
    expect([response.status, await response.text()]).toEqual([400, expect.stringContaining("accepts only TLS")]);
    expect(await rejections(sidecar, "plaintext")).toBe(before + 1);
  });

  it("rejects TLS 1.1, and logs why", async () => {
    const options = { minVersion: "TLSv1", maxVersion: "TLSv1.1", ciphers: "DEFAULT@SECLEVEL=0" } as const;
    const [error] = await once(connectTls(portOf(sidecar.ready.listen), "127.0.0.1", options), "error");
    expect(error.code).toBe("ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION");
    await expect.poll(sidecar.stdout, BOUND).toContain("the TLS handshake");
  });

  it("serves a call whose deadline is 30 days away", async () => {
    const client = clientWith(sidecar, sidecar.files.client.good);
    const request = { address: { key: "far" }, waitMs: 200 };
    const begin = async () => (await client.begin(request, { deadlineMs: 30 * 86_400_000 })).outcome;
    expect([await begin(), await begin()]).toEqual(["STARTED", "IN_PROGRESS"]);
  });

  it("closes a stalled handshake after 10 s, even if bytes trickle in", async () => {
    for (const openMs of await stalled) expect(openMs).toBeGreaterThan(9900);
    expect(await rejections(sidecar, "handshake")).toBeGreaterThanOrEqual(4);
  });

  it("does not let open connections delay its shutdown", async () => {
    const other = await started({ env: { ONCEWARD_DRAIN: "5m" } });
    await postJson(other, INFO, {});
    await clientWith(other).getStats({}, bearer(TOKENS.root));
    const idle = connect(portOf(other.ready.listen), "127.0.0.1").on("error", () => {});
    await once(idle.resume(), "connect");
    other.signal("SIGTERM");
    expect(await other.exited).toEqual({ code: 0, signal: null });
    expect(other.stderr()).toBe("");
  });

  it("warns about its own expired certificate", async () => {
    const other = await started({ server: "expired" });
    const validity = 'onceward_tls_certificate_validity_seconds{onceward_file="tls_certificate"}';
    expect(await metric(other, validity)).toBeLessThan(0);
    expect(await metric(sidecar, validity)).toBeGreaterThan(86_400);
    await expect.poll(other.stdout, BOUND).toContain("ONCEWARD_TLS_CERTIFICATE expired at 2021-01-01T00:00:00 UTC");
  });
});

describe("a Unix socket", () => {
  it("stays plaintext with TLS on, and needs a token", async () => {
    const folder = freshFolder();
    onTestFinished(folder.remove);
    const other = await started({ env: { ONCEWARD_LISTEN: `unix:${folder.path}/grpc` } });
    const client = openClient(other.ready.listen);
    onTestFinished(() => client.close());
    expect(await client.getServerInfo({}, bearer(TOKENS.caller))).toMatchObject({ caller: { name: "caller" } });
    expect(await refusalOf(client.getServerInfo({}))).toMatchObject({ code: "UNAUTHENTICATED" });
  });
});

describe("a TLS connection past its maximum age", () => {
  it("still gets pings, so that its streams stay open", async () => {
    expect(await afterMaximumAge).toEqual({ wasClosing: true, event: "ping" });
  });
});
