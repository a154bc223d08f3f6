import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { SENDERS } from "../../../src/config/webhook-senders.ts";
import { formValues, onlyFormValue } from "../../../src/proxy/http/content.ts";
import { parseBody, readPayload, textAt } from "../../../src/proxy/webhooks/payload.ts";
import { RawJsonObject } from "../../../src/proxy/webhooks/raw-json.ts";

const RUNS = { seed: 1, numRuns: 300 };
const SAMPLE = `{"a": {"b": 1}, "list": [{"a": "é\\n\\u00e9"}, -0.10e+2, true, null, [], {}],
  "\\u0061": {"c": 12345678901234567890123, "": ""}, "__proto__": {"b": "x"} } `;
const POINTERS = "a a/b a/c a/ a/c/d list list/0/a list/1 list/01 list/2 list/length __proto__/b"
  .split(" ")
  .map((pointer) => pointer.split("/"));

function expectSameAsParsed(bytes: Buffer, pointers: readonly string[][]): void {
  const [raw, parsed] = [RawJsonObject.of(bytes), readPayload(bytes)];
  expect(raw === undefined, bytes.toString()).toBe(parsed === undefined);
  expect(pointers.map((one) => textAt(raw, one))).toEqual(pointers.map((one) => textAt(parsed, one)));
}

describe("JSON that is searched in place", () => {
  it("keeps digits, decodes escapes and uses the last of two members with one name", () => {
    const raw = RawJsonObject.of(Buffer.from(SAMPLE));
    expect(POINTERS.flatMap((one) => textAt(raw, one) ?? [])).toEqual([
      "12345678901234567890123",
      "é\né",
      "-0.10e+2",
      "x",
    ]);
  });

  it("agrees with JSON.parse after any truncation, or change of one byte", () => {
    const bytes = Buffer.from(SAMPLE);
    for (let at = 0; at < bytes.length; at++) {
      const [before, after] = [bytes.subarray(0, at), bytes.subarray(at + 1)];
      expectSameAsParsed(before, POINTERS);
      for (const other of ["", ...'"\\,:{}[]0e- \n\xff']) {
        expectSameAsParsed(Buffer.concat([before, Buffer.from(other, "latin1"), after]), POINTERS);
      }
    }
  });

  it("agrees with JSON.parse on any object", async () => {
    const agrees = (object: Record<string, unknown>) => {
      const pointers = Object.keys(object).flatMap((key) => [[key], [key, "0"]]);
      expectSameAsParsed(Buffer.from(JSON.stringify(object, null, "\t")), pointers);
    };
    await fc.assert(fc.property(fc.dictionary(fc.string(), fc.jsonValue({ stringUnit: "binary" })), agrees), RUNS);
  });
});

describe("a large body", () => {
  const json = (rest = "0") => `{"text":"${"é +".repeat(300_000)}","rest":${rest},"id":"a é+"}`;
  const form = { "content-type": "application/x-www-form-urlencoded" };

  it.each([
    ["JSON", {}, json(), true, true],
    ["JSON with a form's content type", form, json(), true, true],
    ["a form", form, String(new URLSearchParams({ payload: json() })), true, false],
    ["a form with two fields", form, String(new URLSearchParams({ payload: json(), b: "1" })), false, false],
    ["JSON with a byte order mark", {}, `\ufeff${json()}`, false, false],
    ["deep JSON", {}, json("[".repeat(100_000) + "]".repeat(100_000)), false, false],
  ])("is read if it is %s", (_, headers, text, isRaw, isPlain) => {
    const parsed = parseBody(SENDERS.github, { headers, body: Buffer.from(text) }, 2 ** 25);
    const payload = "payload" in parsed ? parsed.payload : undefined;
    expect([textAt(payload, ["id"]), payload instanceof RawJsonObject]).toEqual(["a é+", isRaw]);
    expect(parsed).toHaveProperty("isPlain", isPlain);
  });

  it("has the same form value as URLSearchParams finds", async () => {
    const agrees = (value: string) => {
      const text = `payload=${value}`;
      expect([onlyFormValue(Buffer.from(text), "payload")?.toString()]).toEqual(formValues(text, "payload"));
    };
    await fc.assert(fc.property(fc.string({ unit: fc.constantFrom(..."%+=2bG", "%C3%A9", "%00") }), agrees), RUNS);
  });
});
