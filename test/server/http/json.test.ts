import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { METHODS } from "../../../src/api/gen/messages.ts";
import { OncewardError } from "../../../src/base/errors.ts";
import * as reader from "../../../src/server/http/json-reader.ts";
import { toJson } from "../../../src/server/http/json-writer.ts";
import { anyMessage, loadedMessage } from "../../support/any-message.ts";
import "../../support/seeded.ts";

const readJsonMessage = (type: string, text: string) => reader.readJsonMessage(type, Buffer.from(text));

const REQUESTS = Object.entries(METHODS)
  .filter(([name, { requestStream }]) => name.startsWith("onceward.") && !requestStream)
  .map(([, { request }]) => request);

describe.each(REQUESTS)("%s as JSON", (type) => {
  it("decodes to the same message as its protobuf encoding", async () => {
    await fc.assert(
      fc.property(anyMessage(type), (message) => {
        const { serialize, deserialize } = loadedMessage(type);
        const read = deserialize(serialize(message));
        expect(readJsonMessage(type, JSON.stringify(toJson(type, read)))).toEqual(read);
      }),
    );
  });
});

const BEGIN = "onceward.v1.BeginRequest";
const COMPLETE = "onceward.v1.CompleteRequest";

/** Returns the error message for an invalid request. */
function mistakeIn(type: string, text: string): string {
  try {
    return `read: ${JSON.stringify(readJsonMessage(type, text))}`;
  } catch (error) {
    if (error instanceof OncewardError && error.code === "INVALID_ARGUMENT") return error.message;
    throw error;
  }
}

describe("a request in JSON", () => {
  it.each([
    ['{"leaseMs":5}', "5"],
    ['{"lease_ms":"5"}', "5"],
    ['{"leaseMs":1e3}', "1000"],
    ['{"leaseMs":9007199254740991}', "9007199254740991"],
    ['{"leaseMs":"18446744073709551615"}', "18446744073709551615"],
    ['{"leaseMs":null}', "0"],
  ])("may give a 64-bit number as a string or an integer: %s", (text, leaseMs) => {
    expect(readJsonMessage(BEGIN, text)).toMatchObject({ leaseMs });
  });

  it.each(["_-8=", "_-8", "/+8=", "/+8"])("may use standard or URL-safe base64: %s", (data) => {
    const read = readJsonMessage("onceward.v1.CheckpointRequest", JSON.stringify({ data }));
    expect(read).toMatchObject({ data: Buffer.from([0xff, 0xef]) });
  });

  it.each(["\n", "\r\n"])("may wrap base64 in lines ending in %j", (end) => {
    const body = Buffer.from("receipt ".repeat(20));
    const wrapped = body.toString("base64").replace(/.{1,60}/g, `$&${end}`);
    expect(readJsonMessage(COMPLETE, JSON.stringify({ result: { body: wrapped } }))).toMatchObject({
      result: { body },
    });
  });

  it.each(['{"result":{"metadata":[]}}', '{"result":[]}', "[]"])("may have [] for an empty object: %s", (text) => {
    expect(readJsonMessage(COMPLETE, text)).toEqual(readJsonMessage(COMPLETE, text.replace("[]", "{}")));
  });

  it("may use names of Object.prototype properties as map keys", () => {
    const text = '{"result":{"metadata":{"__proto__":"a","constructor":"b"}}}';
    const { result } = readJsonMessage(COMPLETE, text) as { result: { metadata: object } };
    expect(Object.entries(result.metadata)).toEqual([
      ["__proto__", "a"],
      ["constructor", "b"],
    ]);
  });

  it.each([
    [BEGIN, "", "the body is not valid JSON: line 1, column 1: unexpected end of input"],
    [BEGIN, '{"owner":"a"\n"leaseMs":1}', "the body is not valid JSON: line 2, column 1: a comma is missing"],
    [BEGIN, "[{}]", "the body must be a JSON object, {} for a request without fields"],
    [BEGIN, '{"lapsePolcy":"HOLD"}', "lapsePolcy: is unknown: did you mean lapsePolicy?"],
    [BEGIN, '{"__proto__":{}}', "__proto__: is unknown: valid fields are address, fingerprint, attemptId"],
    [BEGIN, '{"address":{"kye":"a"}}', "address.kye: is unknown: did you mean key?"],
    [BEGIN, '{"address":"a"}', "address: must be an object with namespace, operation, stream, key"],
    [BEGIN, '{"owner":17}', 'owner: must be a string, in "quotes"'],
    [BEGIN, '{"owner":{"toString":1}}', 'owner: must be a string, in "quotes"'],
    [BEGIN, '{"leaseMs":{"toString":1}}', "leaseMs: must be a whole number"],
    [BEGIN, '{"leaseMs":["5"]}', "leaseMs: must be a whole number"],
    [COMPLETE, '{"result":{"metadata":{"a":{"toString":1}}}}', "result.metadata.a: must be a string"],
    [BEGIN, '{"owner":"\\ud800"}', "owner: is not valid UTF-8"],
    [
      BEGIN,
      '{"leaseMs":9007199254740993}',
      "leaseMs: is too large for a JSON number, which would be rounded: send it as a string",
    ],
    [BEGIN, '{"leaseMs":-1}', "leaseMs: must be a whole number from 0 to 18446744073709551615"],
    [BEGIN, '{"leaseMs":"18446744073709551616"}', "leaseMs: must be a whole number from 0 to"],
    [BEGIN, '{"leaseMs":"30s"}', "leaseMs: must be a whole number from 0 to"],
    [BEGIN, '{"maxAttempts":4294967296}', "maxAttempts: must be a whole number from 0 to 4294967295"],
    [BEGIN, '{"leaseMs":1,"lease_ms":2}', "lease_ms: is set under both of its names: keep leaseMs"],
    [BEGIN, '{"lapsePolicy":"hold"}', "lapsePolicy: must be TAKE_OVER or HOLD: write HOLD"],
    [BEGIN, '{"lapsePolicy":9}', "lapsePolicy: must be TAKE_OVER or HOLD"],
    [BEGIN, '{"fingerprint":{"json":"1","payload":""}}', "fingerprint.payload: cannot be combined with json: keep one"],
    [COMPLETE, '{"result":{"body":"charged"}}', 'result.body: must be base64, such as "Y2hhcmdlZA=="'],
    [COMPLETE, '{"result":{"metadata":["a"]}}', "result.metadata: must be an object of strings"],
    ["onceward.v1.BeginBatchRequest", '{"items":{}}', "items: must be a list, in [ ]"],
    ["onceward.v1.BeginBatchRequest", '{"items":[{},{"ownr":""}]}', "items[1].ownr: is unknown: did you mean owner?"],
    ["onceward.v1.ForgetRequest", '{"onlyUnfinished":"true"}', "onlyUnfinished: must be true or false, without quotes"],
  ])("of type %s is rejected with a message that explains the mistake: %s", (type, text, why) => {
    expect(mistakeIn(type, text)).toContain(why);
  });

  it("has all its errors reported together, up to a limit", () => {
    expect(mistakeIn(BEGIN, '{"ownr":"a","leaseMs":"1s"}')).toMatch(/^ownr: .*; leaseMs: /);
    const many = Object.fromEntries(Array.from({ length: 100_000 }, (_, index) => [`x${index}`, 1]));
    expect(mistakeIn(BEGIN, JSON.stringify(many)).split("; ").length).toBeLessThanOrEqual(20);
  });
});

describe("a response in JSON", () => {
  it("omits zero values, except in optional fields that are set", () => {
    const message = { outcome: "STALE", last: "0", _last: "last", streamEpoch: "0", retryAfterMs: 0 };
    expect(toJson("onceward.v1.AdvanceResponse", message)).toEqual({ outcome: "STALE", last: "0" });
  });

  it.each([
    [0, "2026-12-24T18:00:00Z"],
    [5_000_000, "2026-12-24T18:00:00.005Z"],
    [5_000, "2026-12-24T18:00:00.000005Z"],
    [120_000_001, "2026-12-24T18:00:00.120000001Z"],
  ])("formats a timestamp with %i ns as RFC 3339", (nanos, text) => {
    const seconds = Date.UTC(2026, 11, 24, 18) / 1000;
    expect(toJson("google.protobuf.Timestamp", { seconds, nanos })).toBe(text);
  });
});
