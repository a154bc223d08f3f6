import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import * as requests from "../../../src/api/codec/requests.ts";
import * as responses from "../../../src/api/codec/responses.ts";
import { invalidUtf8Fields } from "../../../src/api/invalid-utf8.ts";
import { Unreadable } from "../../../src/api/protobuf-reader.ts";
import { inPieces } from "../../support/pieces.ts";
import { bytesField, numberField } from "../../support/protobuf.ts";
import { protos } from "../../support/protos.ts";
import "../../support/seeded.ts";

const { IdempotencyService } = protos().onceward.v1;

/** Some strings recur, as they do in real traffic. */
const text = fc.oneof(
  { weight: 3, arbitrary: fc.string({ unit: "grapheme", maxLength: 150 }) },
  {
    weight: 2,
    arbitrary: fc.constantFrom("", "a", "b", "default", "charge", "charged", "a".repeat(64), "a".repeat(65), "é"),
  },
);
const bytes = fc.uint8Array({ maxLength: 200 }).map((array) => Buffer.from(array));
const uint64 = fc.oneof(fc.bigInt(0n, 2n ** 64n - 1n), fc.bigInt(0n, 300n), fc.constant(2n ** 53n)).map(String);
const count = fc.oneof(fc.nat(300), fc.integer({ min: 0, max: 2 ** 32 - 1 }));
const choice = (last: number) => fc.integer({ min: 0, max: last });
const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: null });
const metadata = fc.dictionary(text, text, { maxKeys: 4 });

const address = fc.record({ namespace: text, operation: text, stream: text, key: text });
const fingerprint = fc.oneof(
  fc.record({ digest: bytes, algorithm: text }),
  fc.record({ payload: bytes }),
  fc.record({ json: text }),
  fc.record({ algorithm: text }),
);
const ordering = fc.record(
  {
    ...{ sequence: uint64, epoch: uint64, tiebreak: uint64, initial: uint64 },
    ...{ mode: choice(4), onUnknownStream: choice(2), onTerminalFailure: choice(2) },
  },
  { requiredKeys: [] },
);
const resultFields = { body: bytes, contentType: text, metadata, reference: text, bodySize: uint64, bodySha256: bytes };
const result = fc.record(resultFields, { requiredKeys: [] });
const omitted = fc.subarray(["body", "metadata", "reference", "content_type"]);
const resultInResponse = fc.record({ ...resultFields, omitted }, { requiredKeys: [] });
const beginRequest = fc.record({
  ...{ address: maybe(address), fingerprint: maybe(fingerprint), attemptId: text, owner: text, leaseMs: uint64 },
  ...{ waitMs: uint64, retentionMs: uint64, lapsePolicy: choice(2), maxAttempts: count, ordering: maybe(ordering) },
});
const completeRequest = fc.record({
  ...{ address: maybe(address), fencingToken: uint64, kind: choice(3), result: maybe(result), error: text },
  ...{ retryAfterMs: uint64, retentionMs: uint64, tombstoneRetentionMs: uint64 },
});
const held = { address: maybe(address), fencingToken: uint64 };
const getRequest = fc.record({ address: maybe(address), waitMs: uint64 });
const renewRequest = fc.record({ ...held, leaseMs: uint64 });
const checkpointRequest = fc.record({ ...held, name: text, data: bytes, leaseMs: uint64, step: uint64 });
const releaseRequest = fc.record(held);
const many = (message: fc.Arbitrary<object>) => fc.record({ items: fc.array(message, { maxLength: 5 }) });
const onSession = (calls: Readonly<Record<string, fc.Arbitrary<object>>>) =>
  fc.oneof(
    fc.record({ correlationId: uint64 }),
    ...Object.entries(calls).map(([name, call]) => fc.record({ correlationId: uint64, [name]: call })),
  );
const sessionRequest = onSession({
  ...{ begin: beginRequest, complete: completeRequest, renew: renewRequest, checkpoint: checkpointRequest },
  ...{ get: getRequest, release: releaseRequest },
  ...{ beginBatch: many(beginRequest), completeBatch: many(completeRequest) },
});
const timestamp = fc.record({ seconds: uint64.filter((digits) => BigInt(digits) < 2n ** 63n), nanos: count });
const checkpoint = fc.record({ name: text, data: bytes, savedAt: maybe(timestamp), step: uint64 });
const state = fc.constantFrom("IN_PROGRESS", "UNKNOWN", "SUCCEEDED", "FAILED", "RETRYABLE", "DEAD_LETTERED");
const record = fc.record({
  ...{ address: maybe(address), state, attempts: count, result: maybe(resultInResponse), owner: text, lastError: text },
  ...{ createdAt: maybe(timestamp), updatedAt: maybe(timestamp), finishedAt: maybe(timestamp) },
  ...{ expiresAt: maybe(timestamp), leaseUntil: maybe(timestamp), checkpoint: maybe(checkpoint) },
  ...{ duplicates: uint64, traceparent: text, resultOmitted: fc.boolean(), fencingToken: uint64 },
});
const flags = { takeover: fc.boolean(), resumed: fc.boolean(), maybeExecuted: fc.boolean(), unguarded: fc.boolean() };
const attempt = fc.record({
  ...{ number: count, attemptId: text, fencingToken: uint64, leaseMs: uint64, checkpoint: maybe(checkpoint), ...flags },
});
const begun = fc.record({
  outcome: fc.constantFrom(
    ...(["STARTED", "REPLAY", "IN_PROGRESS", "MISMATCH", "UNRESOLVED", "BACKING_OFF"] as const),
    ...(["STALE", "GAP", "CONFLICT"] as const),
  ),
  ...{ attempt: maybe(attempt), record: maybe(record), retryAfterMs: fc.nat(), expectedSequence: uint64 },
  streamEpoch: uint64,
  ownAttempt: fc.boolean(),
  sidecarVersion: text,
});
const completed = fc.record({
  outcome: fc.constantFrom("STORED", "ALREADY_STORED", "FENCED", "SUPERSEDED", "NOT_FOUND"),
  ...{ late: fc.boolean(), restored: fc.boolean(), resultDiffers: fc.boolean(), resultOmitted: fc.boolean() },
  ...{ retryAfterMs: fc.nat(), record: maybe(record) },
});
const error = fc.record({ code: choice(16), message: text, details: fc.constant([]) });
const itemsOf = (message: fc.Arbitrary<object>) => {
  const item = fc.oneof(fc.record({ response: message }), fc.record({ error }));
  return fc.record({ items: fc.array(item, { maxLength: 5 }) });
};

const heldOutcome = ["FENCED", "FINISHED", "NOT_FOUND"] as const;
const got = fc.record({ found: fc.boolean(), record: maybe(record) });
const renewed = fc.record({ outcome: fc.constantFrom("RENEWED", ...heldOutcome), leaseMs: fc.nat() });
const saved = fc.record({ outcome: fc.constantFrom("SAVED", "STALE", ...heldOutcome), leaseMs: fc.nat() });
const released = fc.record({ outcome: fc.constantFrom("RELEASED", ...heldOutcome) });
const sessionAnswer = onSession({
  ...{ begin: begun, complete: completed, renew: renewed, checkpoint: saved, get: got, release: released, error },
  ...{ beginBatch: itemsOf(begun), completeBatch: itemsOf(completed) },
});

const { Begin, Complete, BeginBatch, CompleteBatch } = IdempotencyService.service;
const { Get, Renew, Checkpoint, Release, Session } = IdempotencyService.service;

describe.each([
  ["Begin", Begin, beginRequest, requests.readBeginRequest],
  ["Complete", Complete, completeRequest, requests.readCompleteRequest],
  ["BeginBatch", BeginBatch, many(beginRequest), requests.readBeginBatchRequest],
  ["CompleteBatch", CompleteBatch, many(completeRequest), requests.readCompleteBatchRequest],
  ["Get", Get, getRequest, requests.readGetRequest],
  ["Renew", Renew, renewRequest, requests.readRenewRequest],
  ["Checkpoint", Checkpoint, checkpointRequest, requests.readCheckpointRequest],
  ["Release", Release, releaseRequest, requests.readReleaseRequest],
  ["Session", Session, sessionRequest, requests.readSessionRequest],
])("a request of %s", (name, method, message, read) => {
  it("decodes as it does with proto-loader", async () => {
    await fc.assert(
      fc.property(message as fc.Arbitrary<never>, (one) => {
        const written = method.requestSerialize(one);
        expect(read(written)).toEqual(method.requestDeserialize(written));
      }),
    );
  });

  it("decodes identically when its fields are split into parts that protobuf must merge", async () => {
    const type = `onceward.v1.${name}Request`;
    await fc.assert(
      fc.property(message as fc.Arbitrary<never>, fc.gen(), (one, gen) => {
        const written = method.requestSerialize(one);
        const pieces = inPieces(type, written, (below) => gen(fc.nat, below - 1));
        expect(read(pieces)).toEqual(method.requestDeserialize(written));
      }),
    );
  });

  it("decodes identically with unknown fields added", async () => {
    const later = [numberField(200, 2n ** 63n), bytesField(201, "of a later version")];
    // Unknown fields of the fixed 64-bit and 32-bit wire types.
    const fixed = [Buffer.from([0x89, 0x0d, 1, 2, 3, 4, 5, 6, 7, 8]), Buffer.from([0x8d, 0x0d, 1, 2, 3, 4])];
    await fc.assert(
      fc.property(message as fc.Arbitrary<never>, (one) => {
        const written = method.requestSerialize(one);
        const extended = Buffer.concat([...later, written, ...fixed]);
        expect(read(extended)).toEqual(method.requestDeserialize(written));
      }),
    );
  });

  it("either decodes or throws Unreadable, but no other error, when it is truncated or corrupt", async () => {
    await fc.assert(
      fc.property(message as fc.Arbitrary<never>, fc.nat(), fc.nat(255), (one, place, byte) => {
        const written = method.requestSerialize(one);
        const at = place % (written.length + 1);
        for (const broken of [written.subarray(0, at), Buffer.concat([written.subarray(0, at), Buffer.from([byte])])]) {
          try {
            expect(read(broken)).toBeTypeOf("object");
          } catch (thrown) {
            expect(thrown).toBeInstanceOf(Unreadable);
          }
        }
      }),
    );
  });
});

describe.each([
  ["Begin", Begin, begun, responses.writeBeginResponse],
  ["Complete", Complete, completed, responses.writeCompleteResponse],
  ["BeginBatch", BeginBatch, itemsOf(begun), responses.writeBeginBatchResponse],
  ["CompleteBatch", CompleteBatch, itemsOf(completed), responses.writeCompleteBatchResponse],
  ["Get", Get, got, responses.writeGetResponse],
  ["Renew", Renew, renewed, responses.writeRenewResponse],
  ["Checkpoint", Checkpoint, saved, responses.writeCheckpointResponse],
  ["Release", Release, released, responses.writeReleaseResponse],
  ["Session", Session, sessionAnswer, responses.writeSessionResponse],
])("a response of %s", (_name, method, message, write) => {
  it("encodes the same content as proto-loader", async () => {
    await fc.assert(
      fc.property(message as fc.Arbitrary<never>, (one) => {
        const written = (write as (message: object) => Buffer)(one);
        expect(method.responseDeserialize(written)).toEqual(method.responseDeserialize(method.responseSerialize(one)));
      }),
    );
  });
});

describe("a string in a request", () => {
  const broken = Buffer.from([0x6b, 0xff, 0xfe]);

  // The decoder caches recent strings, and must not confuse a cached string with an invalid one.
  it("is reported if it is invalid UTF-8, even after requests with a valid string of the same length", () => {
    const owner = (value: Buffer) => requests.readBeginRequest(bytesField(4, value));
    const [good, bad] = [Buffer.from("a worker"), Buffer.from("a w\xffrker", "latin1")];
    const invalidFields = [good, good, bad, bad, good].map((value) => invalidUtf8Fields(owner(value)));
    expect(invalidFields).toEqual([[], [], ["owner"], ["owner"], []]);
    expect([good, good, bad].map((value) => owner(value).owner)).toEqual(["a worker", "a worker", "a w\ufffdrker"]);
  });

  it("is reported by field name if it is invalid UTF-8, also when nested", () => {
    const message = Buffer.concat([bytesField(1, bytesField(4, broken)), bytesField(4, broken)]);
    expect(invalidUtf8Fields(requests.readBeginRequest(message))).toEqual(["address.key", "owner"]);
  });

  it("is checked for UTF-8 separately in each item of a batch", () => {
    const [good, bad] = [bytesField(1, bytesField(4, "k")), bytesField(1, bytesField(4, broken))];
    const { items } = requests.readBeginBatchRequest(
      Buffer.concat([good, bad, good].map((item) => bytesField(1, item))),
    );
    expect(items.map(invalidUtf8Fields)).toEqual([[], ["address.key"], []]);
  });

  it("on a Session stream is reported with the call's name as a prefix if it is invalid UTF-8", () => {
    const message = requests.readSessionRequest(
      bytesField(5, Buffer.concat([bytesField(1, bytesField(4, broken)), bytesField(3, broken)])),
    );
    expect(invalidUtf8Fields(message)).toEqual(["checkpoint.address.key", "checkpoint.name"]);
  });

  it("may contain a literal replacement character", () => {
    const message = bytesField(1, bytesField(4, "a \ufffd of mine"));
    expect(invalidUtf8Fields(requests.readBeginRequest(message))).toEqual([]);
  });
});

it("metadata keys may be names of Object.prototype properties", () => {
  const entry = (name: string) => bytesField(3, bytesField(1, name), bytesField(2, "value"));
  const message = bytesField(4, entry("__proto__"), entry("constructor"));
  const { result: read } = requests.readCompleteRequest(message);
  expect(Object.entries(read?.metadata ?? {})).toEqual([
    ["__proto__", "value"],
    ["constructor", "value"],
  ]);
});
