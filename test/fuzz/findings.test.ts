import { describe, expect, it } from "vitest";
import { packBody, unpackBody } from "../../src/store/format/body.ts";

describe("findings of the fuzzer", () => {
  it("rejects a compressed body's corrupt size before allocating it", () => {
    const stored = Buffer.from(packBody(Buffer.alloc(4000)));
    expect(() => unpackBody(stored, 1_615_600_898)).toThrow("a body of 1615600898 bytes");
  });
});
