import { describe, expect, it } from "vitest";
import { SENDERS } from "../../../src/config/webhook-senders.ts";
import { parseBody, readPayload, sequenceIn, textAt } from "../../../src/proxy/webhooks/payload.ts";

const payload = readPayload(
  Buffer.from(`{
    "order": { "id": 12345678901234567890123, "parts": [{ "sku": "a" }, { "sku": "b" }], "": 3 },
    "total": 10.00, "none": null, "empty": "", "paid": true, "__proto__": { "id": "x" }
  }`),
);

/** Names as the settings have them. */
const namesIn = (pointer: string) => pointer.slice(1).split("/");

describe("a pointer into a payload", () => {
  it.each([
    ["/order/id", "12345678901234567890123"],
    ["/order/parts/1/sku", "b"],
    ["/order/", "3"],
    ["/total", "10.00"],
    ["/__proto__/id", "x"],
  ])("%s leads to %s, as it was written", (pointer, text) => {
    expect(textAt(payload, namesIn(pointer))).toBe(text);
  });

  it.each([
    ...["/order", "/order/parts", "/none", "/empty", "/paid", "/nowhere/id"],
    ...["/order/parts/01/sku", "/order/parts/-", "/order/parts/length", "/constructor/name", "/toString"],
  ])("%s leads to no text and no number", (pointer) => {
    expect(textAt(payload, namesIn(pointer))).toBeUndefined();
  });

  it("leads nowhere in what is no JSON object", () => {
    for (const text of ["", "payload=%7B%7D", "[1]", "null", "7", "{", "[".repeat(100_000)]) {
      expect(readPayload(Buffer.from(text))).toBeUndefined();
    }
  });
});

describe.each([10, 250_000])("a body with %i words", (words) => {
  const json = (rest = "0") => `{"text":"${"é + ".repeat(words)}","rest":${rest},"id":"a é+"}`;
  const nested = (depth: number) => json("[".repeat(depth) + "]".repeat(depth));
  const form = { "content-type": "application/x-www-form-urlencoded" };

  it.each([
    ["JSON", {}, json(), true],
    ["JSON with a form's content type", form, json(), true],
    ["a form", form, String(new URLSearchParams({ payload: json() })), false],
    ["a form with two fields", form, String(new URLSearchParams({ b: "1", payload: json() })), false],
    ["JSON with a byte order mark", {}, `\ufeff${json()}`, false],
    ["JSON that earlier versions could parse", {}, nested(2000), true],
    ["JSON that was too deep for earlier versions", {}, nested(3000), false],
  ])("is read if it is %s", (_, headers, text, isPlain) => {
    const parsed = parseBody(SENDERS.github, { headers, body: Buffer.from(text) }, 2 ** 25);
    expect("payload" in parsed && [textAt(parsed.payload, ["id"]), parsed.isPlain]).toEqual(["a é+", isPlain]);
  });
});

describe("a place in a stream", () => {
  it.each([
    ["7", 7n],
    ["18446744073709551614", 18_446_744_073_709_551_614n],
    ["2026-12-24T20:00:00Z", 1_798_142_400_000_000_000n],
    ["2026-12-24T21:00:00+01:00", 1_798_142_400_000_000_000n],
    ["2026-12-24T20:00:00.5Z", 1_798_142_400_500_000_000n],
    ["2026-12-24t20:00:00.123456789z", 1_798_142_400_123_456_789n],
    ["1798142400.000200", 1_798_142_400_000_200_000n],
  ])("is %s", (text, place) => {
    expect(sequenceIn(text)).toBe(place);
  });

  it.each([
    "-1",
    "1e9",
    "18446744073709551615",
    "soon",
    "2026-12-24",
    "2026-13-24T20:00:00Z",
    "2026-12-24T20:00:00",
    "1e400",
  ])("is not %s", (text) => {
    expect(sequenceIn(text)).toBeUndefined();
  });
});

it.each(["15:09:25 UTC", "15:09:25 GMT", "08:09:25 -0700", "17:09:25+02", "20:39:25 +0530 IST", "18:09:25 +0300 +03"])(
  "reads the zone of %s",
  (time) => {
    for (const format of ["auto", "seconds", "utc"] as const)
      expect(sequenceIn(`2026-07-28 ${time}`, format)).toBe(1_785_251_365_000_000_000n);
  },
);

it.each([
  ["2026-07-28 15:09:25", "auto", undefined],
  ["2026-07-28 15:09:25", "utc", 1_785_251_365_000_000_000n],
  ["2026-07-28 15:09:25 IST", "utc", undefined],
  ["1785251365", "utc", 1_785_251_365n],
  ["1785251365", "seconds", 1_785_251_365_000_000_000n],
  ["1785251365000", "seconds", undefined],
] as const)("reads %s in the format %s", (text, format, sequence) => {
  expect(sequenceIn(text, format)).toBe(sequence);
});
