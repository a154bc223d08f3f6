/** Messages as JSON against the contract as protobufjs reads it: the shape that `onceward --json` was released with. */
import { isUtf8 } from "node:buffer";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Checks } from "../../../clients/typescript/src/checks.ts";
import { FIELDS, type Field, type Messages, RPCS } from "../../../clients/typescript/src/gen/messages.ts";
import { ProtobufReader } from "../../../clients/typescript/src/gen/protobuf-reader.ts";
import { messageBytes, ProtobufWriter } from "../../../clients/typescript/src/gen/protobuf-writer.ts";
import { readMessage, writeMessage } from "../../../clients/typescript/src/json-messages.ts";
import { protos } from "../../support/protos.ts";
import "../../support/seeded.ts";

const { AdminService, IdempotencyService, InboxService, LeaseService, SequenceService } = protos().onceward.v1;
const METHODS = Object.fromEntries(
  [AdminService, IdempotencyService, InboxService, LeaseService, SequenceService].flatMap(({ service }) =>
    Object.values(service).map((method) => [method.path, method]),
  ),
);
const CALLS = Object.values(RPCS).filter(([path]) => path in METHODS);

const text = fc.oneof(fc.constant(""), fc.string({ unit: "grapheme", maxLength: 12 }));
const SCALARS: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  string: text,
  bytes: fc.oneof(
    fc.uint8Array({ maxLength: 9 }).map((bytes) => Buffer.from(bytes)),
    text.map((given) => Buffer.from(given)),
  ),
  digest: fc.uint8Array({ maxLength: 32 }).map((bytes) => Buffer.from(bytes)),
  bool: fc.boolean(),
  int32: fc.integer({ min: -5, max: 16 }),
  uint32: fc.nat(),
  uint64: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map(String),
  instant: fc.record({ seconds: fc.nat(4_102_444_800), nanos: fc.constantFrom(0, 5e8, 1e6, 1000, 123_456_789) }),
};

/** A message as proto-loader takes it; one within another is often missing. */
function messageOf(name: keyof Messages): fc.Arbitrary<object> {
  const fields = FIELDS[name].map((field) => [field[1], memberOf(field)] as const);
  const oneofs = FIELDS[name].filter(([, , , , oneof]) => oneof !== undefined && !oneof.startsWith("_"));
  const optional = fc.record(Object.fromEntries(fields), { requiredKeys: [] });
  // One member of a `oneof` at most is sent.
  return optional.map((message) => {
    const others = oneofs.map(([, own]) => own).filter((own) => own in message);
    return Object.fromEntries(Object.entries(message).filter(([own]) => !others.slice(1).includes(own)));
  });
}

function memberOf([, , type, kind]: Field): fc.Arbitrary<unknown> {
  if (kind === "map") return fc.dictionary(text, text, { maxKeys: 3, noNullPrototype: true });
  const one =
    typeof type === "string" ? (SCALARS[type] ?? messageOf(type as keyof Messages)) : fc.constantFrom(...type);
  return kind === "repeated" ? fc.array(one, { maxLength: 3 }) : one;
}

/** What `--json` makes of a message that proto-loader has read. */
function printed(message: object): object {
  const members = Object.entries(message).flatMap(([name, value]): [string, unknown][] => {
    if (value === null) return [];
    if (!(value instanceof Uint8Array)) return [[name, printedValue(value)]];
    if (name === "bodySha256") return [[name, Buffer.from(value).toString("hex")]];
    return isUtf8(value) ? [[name, String(value)]] : [[`${name}Base64`, Buffer.from(value).toString("base64")]];
  });
  return Object.fromEntries(members);
}

function printedValue(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(printedValue);
  if (typeof value !== "object" || value === null) return value;
  if (!("seconds" in value && "nanos" in value && typeof value.nanos === "number")) return printed(value);
  const fraction = String(value.nanos)
    .padStart(9, "0")
    .replace(/(000){1,3}$/, "");
  const whole = new Date(Number(value.seconds) * 1000).toISOString().slice(0, -5);
  return `${whole}${fraction === "" ? "" : `.${fraction}`}Z`;
}

describe("a message as JSON", () => {
  it.each(CALLS)("is what --json prints, to the letter: %s", async (path, _request, response) => {
    const { responseSerialize, responseDeserialize } = METHODS[path]!;
    const check = fc.property(messageOf(response), (message) => {
      const bytes = responseSerialize(message as never);
      const expected = JSON.stringify(printed(responseDeserialize(bytes)));
      expect(JSON.stringify(readMessage(response, new ProtobufReader(bytes)))).toBe(expected);
    });
    await fc.assert(check);
  });

  it.each(CALLS)("is sent as it is printed: %s", async (path, request) => {
    const { requestSerialize, requestDeserialize } = METHODS[path]!;
    const check = fc.property(messageOf(request), (message) => {
      const bytes = requestSerialize(message as never);
      const builder = { checks: new Checks(), writer: new ProtobufWriter() };
      writeMessage(builder, request, printed(requestDeserialize(bytes)));
      expect(builder.checks.error()).toBeUndefined();
      expect(requestDeserialize(messageBytes(builder.writer.take()))).toEqual(requestDeserialize(bytes));
    });
    await fc.assert(check);
  });

  /** A tenth of a second, or two: a list of 20 000 records has as many instants. */
  it("takes next to nothing to write an instant", () => {
    const { responseSerialize } = METHODS["/onceward.v1.LeaseService/Inspect"]!;
    const bytes = responseSerialize({ lease: { acquiredAt: { seconds: 1_795_357_358, nanos: 120_034_000 } } } as never);
    const before = process.cpuUsage();
    for (let n = 0; n < 100_000; n++) readMessage("InspectResponse", new ProtobufReader(bytes));
    expect(process.cpuUsage(before).user / 1000).toBeLessThan(5000);
    expect(readMessage("InspectResponse", new ProtobufReader(bytes)).lease?.acquiredAt).toBe(
      "2026-11-22T14:22:38.120034Z",
    );
  });
});
