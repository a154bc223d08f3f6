import { execFile } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { OncewardError } from "../../../src/base/errors.ts";
import { type RpcServer, startRpcServer } from "../../../src/server/http/web.ts";
import { eventually } from "../../support/eventually.ts";
import { protos } from "../../support/protos.ts";
import { fresh, openWire, type Wire } from "../../support/wire.ts";

const LONG_WAIT = { timeout: 20_000 };
const BEGIN = "/onceward.v1.IdempotencyService/Begin";
const JSON_TYPE = { "content-type": "application/json" };

let wire: Wire;
let web: RpcServer;
beforeEach(async () => {
  wire = await openWire();
  web = await startRpcServer(wire.deps, "127.0.0.1:0");
});
afterEach(async () => {
  await web.stop(0);
  await wire.stop();
});

const call = (path: string, body: string | Uint8Array<ArrayBuffer>, init: RequestInit = {}) =>
  fetch(`http://${web.address}${path}`, { method: "POST", headers: JSON_TYPE, body, ...init });

type Answer = Readonly<Record<string, unknown>>;

/** Sends a JSON request with fetch and returns the response. */
async function ask(name: string, message: object, headers: Readonly<Record<string, string>> = {}) {
  const path = `/onceward.v1.${name}`;
  const response = await call(path, JSON.stringify(message), { headers: { ...JSON_TYPE, ...headers } });
  return { status: response.status, headers: response.headers, body: (await response.json()) as Answer };
}

async function run(file: string, ...args: readonly string[]) {
  const { stdout } = await promisify(execFile)(file, args);
  return JSON.parse(stdout);
}

describe("a call over HTTP", () => {
  it("begins, completes and replays with curl, and the result is visible over gRPC", async () => {
    const address = fresh();
    const curl = (name: string, message: object) =>
      run(
        "curl",
        "--silent",
        "--json",
        JSON.stringify(message),
        `http://${web.address}${BEGIN.replace("Begin", name)}`,
      );
    const begun = await curl("Begin", { address });
    expect(begun).toMatchObject({ outcome: "STARTED", attempt: { number: 1, fencingToken: expect.any(String) } });
    expect(await curl("Begin", { address })).toMatchObject({ outcome: "IN_PROGRESS" });
    const { fencingToken } = begun.attempt;
    const result = { body: Buffer.from("charged").toString("base64"), metadata: { a: "b" } };
    const done = { address, fencing_token: fencingToken, kind: "SUCCEEDED", result };
    expect(await curl("Complete", done)).toMatchObject({ outcome: "STORED" });
    expect(await curl("Begin", { address })).toMatchObject({ outcome: "REPLAY", record: { result } });
    const { record } = await wire.client.get({ address });
    expect(record?.result?.body.toString()).toBe("charged");
  });

  it("works with a Connect client, including error details", async () => {
    const schema = new URL("../../../proto/onceward.binpb", import.meta.url).pathname;
    const buf = (message: object) => {
      const args = ["curl", "--protocol", "connect", "--schema", schema, "--data", JSON.stringify(message)];
      return run("node_modules/.bin/buf", ...args, `http://${web.address}${BEGIN}`);
    };
    expect(await buf({ address: fresh() })).toMatchObject({ outcome: "STARTED" });
    const { stderr } = await buf({ address: { key: "k" }, leaseMs: 1 }).catch((error: unknown) => error);
    const fieldViolations = [{ field: "lease_ms", description: expect.stringContaining("100") }];
    expect(JSON.parse(stderr)).toMatchObject({
      code: "invalid_argument",
      details: [{ type: "google.rpc.ErrorInfo" }, { type: "google.rpc.BadRequest", debug: { fieldViolations } }],
    });
  });

  it("in protobuf gets a protobuf response", async () => {
    const { requestSerialize, responseDeserialize } = protos().onceward.v1.IdempotencyService.service.Begin;
    const headers = { "content-type": "application/proto", "connect-protocol-version": "1" };
    const body = new Uint8Array(requestSerialize({ address: fresh() }));
    const response = await call(BEGIN, body, { headers });
    expect(response.headers.get("content-type")).toBe("application/proto");
    expect(responseDeserialize(Buffer.from(await response.arrayBuffer()))).toMatchObject({ outcome: "STARTED" });
    const broken = await call(BEGIN, body.subarray(0, -1), { headers });
    expect([broken.status, await broken.json()]).toMatchObject([400, { code: "invalid_argument" }]);
  });

  it("may be compressed with gzip", async () => {
    const headers = { ...JSON_TYPE, "content-encoding": "gzip" };
    const packed = (text: string) => new Uint8Array(gzipSync(text));
    const response = await call(BEGIN, packed(JSON.stringify({ address: fresh() })), { headers });
    expect(await response.json()).toMatchObject({ outcome: "STARTED" });
    const tooLong = await call(BEGIN, packed(" ".repeat(5_000_000)), { headers });
    expect(await tooLong.json()).toMatchObject({ message: expect.stringContaining("longer than 4194304 bytes") });
    const plain = await call(BEGIN, "{}", { headers });
    expect(await plain.json()).toMatchObject({ message: expect.stringContaining("is not valid gzip") });
  });

  it("works for the admin, lease, sequence and idempotency services, and its duration is recorded", async () => {
    const observed = vi.spyOn(wire.deps.rpcs, "observe");
    expect((await ask("AdminService/GetServerInfo", {})).body).toMatchObject({ limits: { messageMaxBytes: 4194304 } });
    expect((await ask("LeaseService/Acquire", { resource: "r" })).body).toMatchObject({ outcome: "ACQUIRED" });
    expect((await ask("SequenceService/Get", { stream: "s" })).body).toEqual({});
    const { body } = await ask("IdempotencyService/BeginBatch", { items: [{ address: fresh() }, {}] });
    const details = [{ "@type": "type.googleapis.com/google.rpc.ErrorInfo", reason: "INVALID_ARGUMENT" }, {}];
    expect(body.items).toMatchObject([{ response: { outcome: "STARTED" } }, { error: { code: 3, details } }]);
    expect(observed.mock.calls.map(([path]) => path.replace(/.*\//, ""))).toEqual([
      ...["GetServerInfo", "Acquire", "Get", "BeginBatch"],
    ]);
  });

  it("propagates the caller's trace context", async () => {
    const address = fresh();
    const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    await ask("IdempotencyService/Begin", { address }, { traceparent });
    expect((await ask("IdempotencyService/Get", { address })).body).toMatchObject({ record: { traceparent } });
  });

  it("counts no error when the client disconnects mid-request", async () => {
    const counted = vi.spyOn(wire.deps.counters, "countError");
    const { hostname, port } = new URL(`http://${web.address}`);
    const socket = connect(Number(port), hostname);
    const head = `POST ${BEGIN} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n`;
    socket.write(`${head}Expect: 100-continue\r\nContent-Length: 100\r\n\r\n{`);
    expect(String((await once(socket, "data"))[0])).toBe("HTTP/1.1 100 Continue\r\n\r\n");
    socket.destroy();
    await web.stop(LONG_WAIT.timeout);
    expect(counted).not.toHaveBeenCalled();
  });

  it("gets 429 with Retry-After when the sidecar is overloaded", async () => {
    vi.spyOn(wire.deps.admission, "enter").mockImplementation(() => {
      throw new OncewardError("OVERLOADED", "too many calls are in flight", { retryAfterMs: 100 });
    });
    const { status, headers, body } = await ask("AdminService/GetStats", {});
    expect([status, headers.get("retry-after")]).toEqual([429, "1"]);
    const details = [{}, { type: "google.rpc.RetryInfo", debug: { retryDelay: "0.100s" } }];
    expect(body).toMatchObject({ code: "resource_exhausted", details });
  });
});

describe("an HTTP call that waits for a running attempt", () => {
  const waiting = (count: number) => eventually(() => wire.deps.waiting.waiting === count, LONG_WAIT);

  it("stops waiting when the client disconnects", async () => {
    const { at } = await wire.begun();
    const leave = new AbortController();
    const left = call(BEGIN, JSON.stringify({ address: at, waitMs: 30_000 }), { signal: leave.signal });
    await waiting(1);
    leave.abort();
    await expect(left).rejects.toMatchObject({ name: "AbortError" });
    await waiting(0);
  });

  it("respects Connect-Timeout-Ms", async () => {
    const { at } = await wire.begun();
    const message = { address: at, waitMs: 30_000 };
    const inTime = await ask("IdempotencyService/Begin", message, { "connect-timeout-ms": "4000" });
    expect(inTime).toMatchObject({ status: 200, body: { outcome: "IN_PROGRESS" } });
    const tooLate = await ask("IdempotencyService/Begin", message, { "connect-timeout-ms": "0" });
    expect(tooLate).toMatchObject({ status: 504, body: { code: "deadline_exceeded" } });
    await waiting(0);
  });

  it("returns on shutdown, and its connection is closed", async () => {
    const { at } = await wire.begun();
    const answer = ask("IdempotencyService/Begin", { address: at, waitMs: 30_000 });
    await waiting(1);
    wire.deps.stop();
    const stopped = web.stop(LONG_WAIT.timeout);
    expect(await answer).toMatchObject({ status: 200, body: { outcome: "IN_PROGRESS" } });
    expect((await answer).headers.get("connection")).toBe("close");
    await stopped;
  });
});

describe("a request body over the size limit", () => {
  const TOO_LONG = {
    code: "invalid_argument",
    message: "the body is longer than 4194304 bytes: send a smaller request",
  };

  it("is rejected because of its Content-Length header, before the client sends the body", async () => {
    const { hostname, port } = new URL(`http://${web.address}`);
    const socket = connect(Number(port), hostname);
    const head = `POST ${BEGIN} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n`;
    socket.write(`${head}Content-Length: 5000000\r\n\r\n`);
    const [answer] = await once(socket, "data");
    expect(String(answer)).toMatch(/^HTTP\/1.1 400 [\s\S]*connection: close/i);
    socket.destroy();
  });

  it.each([
    ["with Content-Length", []],
    ["with chunked encoding", ["--header", "Transfer-Encoding: chunked"]],
    ["with Expect: 100-continue", ["--header", "Expect: 100-continue"]],
  ])("gets an error that the client can read: %s", async (_which, args) => {
    const given = ["--silent", "--header", "Expect:", ...args, "--json", "@-", `http://${web.address}${BEGIN}`];
    const curl = promisify(execFile)("curl", given);
    curl.child.stdin?.on("error", () => {}).end(" ".repeat(20_000_000));
    expect(JSON.parse((await curl).stdout)).toMatchObject(TOO_LONG);
  });
});
