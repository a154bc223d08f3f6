/** The largest input of each costly shape, sent to one process with a small heap while it serves other calls. */
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { GUARD_CHOICES } from "../support/choices.ts";
import { type Client, openClient, refusalOf } from "../support/grpc.ts";
import { bytesField, numberField } from "../support/protobuf.ts";
import { freshFolder, killAll, type RunningSidecar, spawnSidecar, startReadyProcess } from "../support/sidecar.ts";
import { HMAC_SENDER, SENDER_SECRETS, type SignedScheme, sendAs } from "../support/webhook-senders.ts";

const MIB = 2 ** 20;
/** Just below the limits of a proxied body and of a call. */
const BODY = 10 * MIB - 100;
const CALL = 4 * MIB - 200;
const SMALL_HEAP = { NODE_OPTIONS: "--max-old-space-size=160" };
const GZIP = { "content-encoding": "gzip" };
const FORM = { "content-type": "application/x-www-form-urlencoded" };

const fill = (unit: string, bytes: number) => unit.repeat(bytes / unit.length);
const nested = (bytes: number) => fill("[", bytes / 2) + fill("]", bytes / 2);
const names = (count: number) => Array.from({ length: count }, (_, n) => n.toString(36));

const folder = freshFolder();
let forwarded = 0;
const upstream = createServer((request, response) => {
  forwarded++;
  request.resume().on("end", () => response.end());
});
let sidecar: RunningSidecar;
let client: Client;

beforeAll(async () => {
  await once(upstream.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(upstream.address() as AddressInfo).port}`;
  const hook = { scheme: "hmac", secrets: "env:hmac", ...HMAC_SENDER };
  const settings = {
    http: {
      routes: [
        { match: { path: "/form" }, key: "form:id" },
        { match: { path: "/json" }, key: "json:/id" },
      ],
    },
    webhooks: [
      { path: "/object", ...hook },
      { path: "/array", ...hook, id: "json:/0/id" },
      { path: "/joined", ...hook, id: ["json:/id", "json:/part"] },
      {
        path: "/github",
        scheme: "github",
        secrets: "env:github",
        stream: "json:/id",
        sequence: "json:/n",
        order: "newer",
      },
    ],
    topics: [{ name: "orders", targets: ["audit"] }],
    targets: { audit: { url: `http://${address}/`, sign: "none", events: ["paid"] } },
  };
  const file = join(folder.path, "onceward.yaml");
  const parts = Object.entries(settings).map(([name, value]) => `${name}: ${JSON.stringify(value)}\n`);
  const aliases = names(500).map((name) => `  team-${name}: *policy\n`);
  writeFileSync(file, `${parts.join("")}namespaces:\n  first: &policy { lease: 7s }\n${aliases.join("")}`);
  sidecar = await startReadyProcess({
    ...GUARD_CHOICES,
    ...SENDER_SECRETS,
    ...SMALL_HEAP,
    ONCEWARD_CONFIG: file,
    ONCEWARD_STORE: `embedded:${folder.path}/store`,
    ONCEWARD_WEB_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_UPSTREAM: address,
  });
  client = openClient(sidecar.ready.listen);
});

afterAll(async () => {
  client.close();
  await killAll();
  upstream.close();
  folder.remove();
});

/** Stops the other calls, and rejects if one of them failed. */
let stopOtherCalls: () => Promise<void>;

beforeEach(() => {
  forwarded = 0;
  let isStopped = false;
  const callAgain = async () => {
    while (!isStopped) await client.get({ address: { key: "other" } });
    expect(await client.begin({ address: { key: randomUUID() } })).toMatchObject({ outcome: "STARTED" });
  };
  const calling = Promise.allSettled([callAgain()]);
  stopOtherCalls = async () => {
    isStopped = true;
    expect(await calling, sidecar.stderr()).toMatchObject([{ status: "fulfilled" }]);
  };
});

afterEach(() => stopOtherCalls());

async function post(url: string, headers: Readonly<Record<string, string>>, body: Buffer | string) {
  const response = await fetch(`http://${url}`, { method: "POST", headers, body: new Uint8Array(Buffer.from(body)) });
  return { status: response.status, text: await response.text() };
}

function call(method: string, body: string) {
  return post(`${sidecar.ready.web}/onceward.v1.${method}`, { "content-type": "application/json" }, body);
}

describe("the guard", () => {
  it.each<[string, string, () => string]>([
    ["fields without values", "/form", () => `id=a${fill("&a", BODY)}`],
    ["one key many times", "/form", () => fill("id=b&", BODY)],
    ["a field of spaces", "/form", () => `a=${fill("+", BODY)}&id=c`],
    ["nested arrays", "/json", () => `{"a":${nested(BODY)},"id":"d"}`],
    ["empty objects", "/json", () => `{"a":[${fill("{},", BODY)}1],"id":"e"}`],
  ])("finds the key beside %s", async (_, path, text) => {
    const [headers, body] = [{ ...FORM, ...GZIP, authorization: "alice" }, gzipSync(text())];
    const send = async () => (await post(`${sidecar.ready.http}${path}`, headers, body)).status;
    expect([await send(), await send(), forwarded]).toEqual([200, 200, 1]);
  });
});

describe("a signed webhook", () => {
  const deliver = async (path: string, body: Buffer, more = {}, scheme: SignedScheme = "hmac") => {
    const { headers } = sendAs(scheme, { body, id: "delivery", at: Math.floor(Date.now() / 1000) });
    return (await post(`${sidecar.ready.http}${path}`, { ...headers, ...more }, body)).status;
  };
  const stateOf = async (operation: string, key: string, stream = "") =>
    (await client.get({ address: { operation, key, stream } })).record?.state;

  it.each<[string, string, (id: string) => string]>([
    ["nested arrays", "/object", (id) => `{"a":${nested(BODY)},"id":"${id}"}`],
    ["numbers", "/object", (id) => `{"a":[${fill("1,", BODY)}1],"id":"${id}"}`],
    ["numbers in a top-level array", "/array", (id) => `[{"id":"${id}"}${fill(",1", BODY)}]`],
  ])("with %s is recorded under its id, plain or compressed", async (_, path, text) => {
    const [plain, compressed] = [randomUUID(), randomUUID()];
    expect(await deliver(path, Buffer.from(text(plain)))).toBe(200);
    expect(await deliver(path, gzipSync(text(compressed)), GZIP)).toBe(200);
    expect([await stateOf(path, plain), await stateOf(path, compressed)]).toEqual(["SUCCEEDED", "SUCCEEDED"]);
  });

  it("with an id of separators is recorded under the digest of the escaped id", async () => {
    expect(await deliver("/joined", Buffer.from(`{"id":"€${fill("%,", BODY)}"}`))).toBe(200);
    const digest = createHash("sha256")
      .update(`€${fill("%25%2C", 3 * BODY)},`)
      .digest("hex");
    expect(await stateOf("/joined", `sha256:${digest}`)).toBe("SUCCEEDED");
  });

  it("in a form of 25 MiB is recorded in its stream", async () => {
    const body = Buffer.from(`a&payload={"id":"repo","n":1,"a":[${fill("1,+", 25 * MIB - 100)}1]}`);
    expect(await deliver("/github", body, FORM, "github")).toBe(200);
    expect(await stateOf("/github", "delivery", "/github repo")).toBe("SUCCEEDED");
  });
});

describe("a gRPC request", () => {
  const repeated = (field: Buffer, bytes = CALL) => Buffer.alloc(bytes - (bytes % field.length), field);

  it.each([
    ["IdempotencyService/BeginBatch", bytesField(1), "items: must hold 1 to 500 items"],
    ["IdempotencyService/CompleteBatch", bytesField(1), "items: must hold 1 to 500 items"],
    ["AdminService/ApplyRun", bytesField(3), "changes: must hold 1 to 500 changes"],
    ["AdminService/ListRecords", bytesField(15), "more_parent_keys: must have at most 1000 keys"],
    ["AdminService/ListRecords", bytesField(2, Buffer.alloc(1000, 1)), "states: must be at most 16"],
    ["AdminService/ListOutcomes", bytesField(2, Buffer.alloc(1000, 2)), "states: must be at most 16"],
    ["AdminService/AcceptLoss", bytesField(2), "shards: must be at most 16384"],
    ["IdempotencyService/Begin", bytesField(1, bytesField(4, Buffer.of(0xff))), "address.key: is not valid UTF-8"],
  ])("to %s that repeats one field is rejected", async (method, field, why) => {
    const refusal = await refusalOf(client.raw(`/onceward.v1.${method}`, repeated(field)));
    expect(refusal).toMatchObject({ code: "INVALID_ARGUMENT", message: expect.stringContaining(why) });
  });

  it("completes although its metadata has very many names, also if eight arrive together", async () => {
    const addresses = names(8).map(() => ({ key: randomUUID() }));
    const started = await Promise.all(addresses.map((address) => client.begin({ address })));
    // Field 3, with a field 1. Slower code would block this process until the other calls time out.
    const entries = names(400_000).map((name) => String.fromCharCode(26, name.length + 2, 10, name.length) + name);
    const result = bytesField(4, entries.join(""));
    const complete = (key: string, token = "") =>
      Buffer.concat([bytesField(1, bytesField(4, key)), numberField(2, BigInt(token)), numberField(3, 1n), result]);
    const requests = addresses.map(({ key }, n) => complete(key, started[n]?.attempt?.fencingToken));
    await Promise.all(requests.map((request) => client.raw("/onceward.v1.IdempotencyService/Complete", request)));
    for (const address of addresses) {
      expect((await client.get({ address })).record).toMatchObject({ result: { omitted: ["metadata"] } });
    }
  });
});

describe("a JSON request", () => {
  it.each<[string, string, () => string, string]>([
    ["empty items", "BeginBatch", () => `{"items":[${fill("{},", CALL)}{}]}`, "must hold 1 to 500 items"],
    ["an object for a string", "Begin", () => '{"owner":{"toString":1}}', "owner: must be a string"],
    ["a list 20,000 deep", "Begin", () => `{"owner":${nested(40_000)}}`, "owner: must be a string"],
    ["the deepest list", "Begin", () => `{"leaseMs":${nested(CALL)}}`, "leaseMs: must be a whole number"],
    ["unclosed lists", "Begin", () => fill("[", CALL), "unexpected end of input"],
    ["spaces before a mistake", "Begin", () => `${fill(" ", CALL)}x`, `line 1, column ${CALL + 1}`],
    ["base64 of hyphens and line breaks", "Complete", () => `{"result":{"body":"${fill("---\\n", CALL)}!"}}`, "base64"],
  ])("with %s gets 400", async (_, method, body, why) => {
    expect(await call(`IdempotencyService/${method}`, body())).toEqual({
      status: 400,
      text: expect.stringContaining(why),
    });
  });

  it("completes although its metadata has very many names, also if eight arrive together", async () => {
    const result = `"result":{"metadata":{"${names(400_000).join('":"","')}":""}}`;
    const addresses = names(8).map(() => ({ key: randomUUID() }));
    const started = await Promise.all(addresses.map((address) => client.begin({ address })));
    const bodies = addresses.map((address, n) => {
      const request = JSON.stringify({ address, fencingToken: started[n]?.attempt?.fencingToken, kind: "SUCCEEDED" });
      return `{${result},${request.slice(1)}`;
    });
    for (const response of await Promise.all(bodies.map((body) => call("IdempotencyService/Complete", body)))) {
      expect(response).toEqual({ status: 200, text: expect.stringContaining('"omitted":["metadata"]') });
    }
  });

  it("enqueues nested arrays, and reads their type for the filter", async () => {
    const body = btoa(`{"a":${nested(3 * MIB - 1000)},"type":"paid"}`);
    expect(await call("InboxService/Enqueue", JSON.stringify({ topic: "orders", key: "a", body }))).toMatchObject({
      status: 200,
    });
    await expect.poll(() => forwarded).toBe(1);
  });
});

it("a replay of events that are still queued adds none", async () => {
  const inbox = async (name: string, request: object) => {
    const { status, text } = await call(`InboxService/${name}`, JSON.stringify(request));
    expect(status, text).toBe(200);
    return JSON.parse(text);
  };
  const queue = { source: "orders", target: "audit", reason: "test" };
  await inbox("PauseQueue", queue);
  const body = btoa('{"type":"paid"}');
  await Promise.all(names(100).map((name) => inbox("Enqueue", { topic: "orders", key: `queued-${name}`, body })));
  const replay = { ...queue, pageSize: 1000, dryRun: true };
  expect(await inbox("Replay", replay)).toEqual({});
  expect((await inbox("Replay", { ...replay, run: "again" })).count).toBeGreaterThanOrEqual(100);
});

describe("a YAML file", () => {
  it("may use one anchor 500 times", async () => {
    const { attempt } = await client.begin({ address: { namespace: `team-${names(500).at(-1)}`, key: "a" } });
    expect(attempt?.leaseMs).toBe("7000");
  });

  it.each([
    ["ONCEWARD_CONFIG", "drain: 1s\nlease: &a [*a]", "line 2 has an alias inside the value that it refers to"],
    ["ONCEWARD_ACCESS", "callers:\n\t- name: a\n  - name: b", "line 2 is indented with a tab"],
  ])("in %s with a mistake stops the start, with the cause and its line", async (variable, text, why) => {
    const file = join(folder.path, "wrong.yaml");
    writeFileSync(file, text);
    const stopped = spawnSidecar({ ...SMALL_HEAP, ONCEWARD_STORE: `embedded:${folder.path}/unused`, [variable]: file });
    expect([(await stopped.exited).code, stopped.stderr()]).toEqual([78, expect.stringContaining(why)]);
  });
});
