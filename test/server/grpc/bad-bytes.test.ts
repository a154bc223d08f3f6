import type { ServiceError } from "@grpc/grpc-js";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { badFields, refusalIn, refusalOf, trailerBytesOf } from "../../support/grpc.ts";
import { interposed } from "../../support/interposed.ts";
import { bytesField, numberField } from "../../support/protobuf.ts";
import { protos } from "../../support/protos.ts";
import { openReference, type ReferenceHarness } from "../../support/reference-store.ts";
import { openSession } from "../../support/session.ts";
import { type Served, serveStore } from "../../support/sidecar.ts";
import { fresh } from "../../support/wire.ts";

/** Input that no client library would send: invalid UTF-8, and malformed or oversized messages. */
const BEGIN = "/onceward.v1.IdempotencyService/Begin";
const BEGIN_BATCH = "/onceward.v1.IdempotencyService/BeginBatch";
const RESOLVE = "/onceward.v1.AdminService/Resolve";
const LIST_RECORDS = "/onceward.v1.AdminService/ListRecords";
const MIB = 1024 * 1024;

const storeCalls: string[] = [];
let harness: ReferenceHarness;
let served: Served;
beforeAll(async () => {
  harness = await openReference();
  served = await serveStore(
    interposed(harness.store, async (call) => {
      storeCalls.push(call);
    }),
  );
});
afterEach(() => void storeCalls.splice(0));
afterAll(() => served.stop());

/** The bytes of a `BeginRequest` with this key. */
function beginBytes(key: Buffer | string): Buffer {
  return bytesField(1, bytesField(4, key));
}

/** The bytes of a `ResolveRequest` whose result has these metadata. */
function resolveBytes(...metadata: readonly (readonly [name: Buffer | string, value: Buffer | string])[]): Buffer {
  const entries = metadata.map(([name, value]) => bytesField(3, bytesField(1, name), bytesField(2, value)));
  return Buffer.concat([bytesField(1, bytesField(4, "k")), numberField(2, 1n), bytesField(3, ...entries)]);
}

const LATIN_1 = Buffer.from([0x66, 0xfc, 0x72]);

describe("text that is not UTF-8", () => {
  it.each([
    ["a lone byte above ASCII", LATIN_1],
    ["a truncated character", Buffer.from([0x61, 0xe2, 0x82])],
    ["an overlong form", Buffer.from([0xc0, 0xaf])],
    ["a surrogate", Buffer.from([0xed, 0xa0, 0x80])],
    ["a character beyond Unicode", Buffer.from([0xf5, 0x80, 0x80, 0x80])],
  ])("is rejected as a key: %s", async (_what, key) => {
    const refusal = await refusalOf(served.client.raw(BEGIN, beginBytes(key)));
    expect(refusal.code).toBe("INVALID_ARGUMENT");
    expect(badFields(refusal)).toEqual(["address.key"]);
    expect(storeCalls).toEqual([]);
  });

  it("is reported in one error that lists every affected field by its proto name", async () => {
    const bytes = Buffer.concat([
      bytesField(1, bytesField(1, LATIN_1), bytesField(2, LATIN_1), bytesField(4, "k")),
      bytesField(2, bytesField(3, LATIN_1)),
      bytesField(3, LATIN_1),
    ]);
    const refusal = await refusalOf(served.client.raw(BEGIN, bytes));
    expect(badFields(refusal)).toEqual(["address.namespace", "address.operation", "attempt_id", "fingerprint.json"]);
    expect(storeCalls).toEqual([]);
  });

  it("is rejected in map keys and values, and an invalid value is reported under its key", async () => {
    for (const [bytes, field] of [
      [resolveBytes([LATIN_1, "x"]), "result.metadata"],
      [resolveBytes(["Region", LATIN_1]), "result.metadata.Region"],
    ] as const) {
      const refusal = await refusalOf(served.client.raw(RESOLVE, bytes));
      expect(refusal.code).toBe("INVALID_ARGUMENT");
      expect(badFields(refusal)).toEqual([field]);
    }
    expect(storeCalls).toEqual([]);
  });

  it("in a map value is reported under its key, and a long key is truncated at a character boundary", async () => {
    const name = "notification.title.for.customer.of.the.region.e🎉";
    const refusal = await refusalOf(served.client.raw(RESOLVE, resolveBytes([name, LATIN_1])));
    expect(badFields(refusal)).toEqual([`result.metadata.${name.replace("🎉", "")}`]);
    expect((await served.client.get({ address: fresh() })).found).toBe(false);
  });

  it("fails only its own item of a batch", async () => {
    const { BeginBatchResponse } = protos().onceward.v1;
    const bytes = Buffer.concat(
      [beginBytes("good"), beginBytes(LATIN_1), beginBytes("good too")].map((item) => bytesField(1, item)),
    );
    const answer = BeginBatchResponse.deserialize(await served.client.raw(BEGIN_BATCH, bytes));
    expect(answer.items.map(({ response }) => response?.outcome)).toEqual(["STARTED", undefined, "STARTED"]);
    const refusal = refusalIn(answer.items[1]?.error ?? { code: 0, message: "", details: [] });
    expect(refusal.code).toBe("INVALID_ARGUMENT");
    expect(badFields(refusal)).toEqual(["address.key"]);
  });

  it("is not confused with valid text that contains the replacement character", async () => {
    const { client } = served;
    const at = fresh({ key: "f\ufffdr", operation: "\ufffd" });
    expect((await client.begin({ address: at, owner: "\ufffd" })).outcome).toBe("STARTED");
    expect((await client.begin({ address: at })).outcome).toBe("IN_PROGRESS");
  });

  it("is rejected with under 8 KiB of trailers, however many fields have it", async () => {
    const many = Array.from({ length: 20_000 }, (_, i) => [`订单客户通知标题${i}`, LATIN_1] as const);
    const long = [Buffer.alloc(100_000, 0xfc), LATIN_1] as const;
    for (const entries of [many, [long], many.slice(0, 20)]) {
      const error = await served.client.raw(RESOLVE, resolveBytes(...entries)).catch((thrown: unknown) => thrown);
      expect(trailerBytesOf(error as ServiceError)).toBeLessThan(8 * 1024);
      expect(badFields(await refusalOf(Promise.reject(error)))).not.toEqual([]);
    }
  });

  it("is detected in a long field, even if another field has the same text without the invalid bytes", async () => {
    const row = Buffer.alloc(500_000, "a");
    const bytes = Buffer.concat([
      ...[bytesField(1, bytesField(4, "k")), numberField(2, 1n)],
      ...[bytesField(4, row, LATIN_1, row), bytesField(5, row, row)],
    ]);
    expect(badFields(await refusalOf(served.client.raw(RESOLVE, bytes)))).toEqual(["reason"]);
  });
});

describe("a message", () => {
  it("over the size limit is rejected with RESOURCE_EXHAUSTED and no RetryInfo, without a store call", async () => {
    const payload = Buffer.alloc(4 * MIB + 1);
    const refusal = await refusalOf(served.client.begin({ address: fresh(), fingerprint: { payload } }));
    expect(refusal.code).toBe("RESOURCE_EXHAUSTED");
    expect(refusal.retryInfo).toBeUndefined();
    expect(storeCalls).toEqual([]);
  });

  it("just below the size limit is accepted", async () => {
    const payload = Buffer.alloc(4 * MIB - 1024);
    const answer = await served.client.begin({ address: fresh(), fingerprint: { payload } });
    expect(answer.outcome).toBe("STARTED");
  });

  it("that is malformed is rejected without a store call", async () => {
    const refusal = await refusalOf(served.client.raw(BEGIN, Buffer.from([0x0a, 0xff, 0xff, 0xff, 0xff])));
    expect(["INTERNAL", "INVALID_ARGUMENT"]).toContain(refusal.code);
    expect(storeCalls).toEqual([]);
  });

  it("with unknown fields from a later version is accepted", async () => {
    const bytes = Buffer.concat([beginBytes("later"), numberField(99, 7n), bytesField(100, "new")]);
    const { BeginResponse } = protos().onceward.v1;
    const answer = BeginResponse.deserialize(await served.client.raw(BEGIN, bytes));
    expect(answer.outcome).toBe("STARTED");
  });

  it("with more invalid list elements than an error can name is still rejected with INVALID_ARGUMENT", async () => {
    const states = bytesField(2, Buffer.alloc(100_000, 99));
    const refusal = await refusalOf(served.client.raw(LIST_RECORDS, states));
    expect(refusal.code).toBe("INVALID_ARGUMENT");
    expect(badFields(refusal).every((field) => field.startsWith("states"))).toBe(true);
    expect(storeCalls).toEqual([]);
  });
});

describe("an unknown RPC", () => {
  it.each([
    ["/onceward.v1.IdempotencyService/Start"],
    ["/onceward.v1.NoService/Advance"],
    ["/onceward.v2.IdempotencyService/Begin"],
  ])("is UNIMPLEMENTED: %s", async (path) => {
    expect((await refusalOf(served.client.raw(path, beginBytes("k")))).code).toBe("UNIMPLEMENTED");
    expect(storeCalls).toEqual([]);
  });
});

describe("a Session stream", () => {
  it("stays open after rejecting a message that contains no call", async () => {
    const session = openSession(served.client);
    const answer = await session.call({});
    const refusal = refusalIn(answer.error ?? { code: 0, message: "", details: [] });
    expect(refusal.code).toBe("INVALID_ARGUMENT");
    expect(badFields(refusal)).toEqual(["call"]);
    expect(storeCalls).toEqual([]);
    expect((await session.call({ get: { address: fresh() } })).get).toEqual({ found: false, record: null });
    expect(await session.halfClose()).toMatchObject({ code: "OK" });
  });

  it("ends on an oversized message, without a store call", async () => {
    const session = openSession(served.client);
    const begin = { address: fresh(), fingerprint: { payload: Buffer.alloc(5 * MIB) } };
    await expect(session.call({ begin })).rejects.toThrow("RESOURCE_EXHAUSTED");
    expect(storeCalls).toEqual([]);
  });
});
