import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync, zstdCompressSync } from "node:zlib";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { bodyContent, parseJsonKeepingDigits } from "../../../src/proxy/http/content.ts";

function bodyText(...given: Parameters<typeof bodyContent>) {
  const content = bodyContent(...given);
  return "name" in content ? content : content.toString();
}

const TEXT = `{"id":"é${"x".repeat(200)}"}`;

describe("the text of a body", () => {
  it.each([
    ["gzip", gzipSync(TEXT)],
    ["X-GZIP", gzipSync(TEXT)],
    ["deflate", deflateSync(TEXT)],
    ["deflate", deflateRawSync(TEXT)],
    ["br", brotliCompressSync(TEXT)],
    ["zstd", zstdCompressSync(TEXT)],
    ["gzip, br", brotliCompressSync(gzipSync(TEXT))],
  ])("is decompressed from %s up to the limit", (coding, body) => {
    const [headers, length] = [{ "content-encoding": coding }, Buffer.byteLength(TEXT)];
    expect(bodyText(headers, body, length)).toBe(TEXT);
    expect(bodyText(headers, body, length - 1)).toMatchObject({ name: "body_too_long" });
  });

  it.each(["identity", "utf-8", "gzip"])("is read as it is if it is plain and labelled %s", (coding) => {
    expect(bodyText({ "content-encoding": coding }, Buffer.from(TEXT), 1000)).toBe(TEXT);
  });

  it.each(["utf8", "utf16le"] as const)("loses the byte order mark of %s", (encoding) => {
    expect(bodyText({}, Buffer.from(`\ufeff${TEXT}`, encoding), 1000)).toBe(TEXT);
  });

  it.each(['{"id":"a"}', ' \r\n{ "id": 1 }', '[{"id":1}]'])("is rejected as UTF-16 without a mark: %j", (json) => {
    for (const body of [Buffer.from(json, "utf16le"), Buffer.from(json, "utf16le").swap16()]) {
      expect(bodyText({}, body, 1000)).toMatchObject({
        name: "bad_request",
        detail: expect.stringContaining("Send it as UTF-8"),
      });
    }
  });

  it("is still read if it is binary", () => {
    expect(bodyText({}, Buffer.from("\0\0\0\x18ftyp"), 1000)).toBe("\0\0\0\x18ftyp");
  });

  it("is still read if it has bytes that are not UTF-8", () => {
    expect(bodyText({}, Buffer.from(TEXT, "latin1"), 1000)).toBe(TEXT.replace("é", "\ufffd"));
  });
});

describe("JSON with its digits kept", () => {
  it("is what a reviver returns", async () => {
    const reviver = (_: string, value: unknown) => (typeof value === "number" ? String(value) : value);
    const property = fc.property(fc.json(), (text) => {
      expect(parseJsonKeepingDigits(text)).toEqual(JSON.parse(text, reviver));
    });
    await fc.assert(property, { seed: 1 });
  });

  it("is read at any depth", () => {
    const text = `{"deep":${"[".repeat(50_000)}${"]".repeat(50_000)},"id":12345678901234567890123,"sum":-1.50E+2}`;
    const { id, sum } = parseJsonKeepingDigits(text) as Record<string, unknown>;
    expect([id, sum]).toEqual(["12345678901234567890123", "-1.50E+2"]);
  });

  it.each(["{1:2}", "[01]", "", "a=1"])("is undefined for %j", (text) => {
    expect(parseJsonKeepingDigits(text)).toBeUndefined();
  });
});
