import { describe, expect, it } from "vitest";
import { errorPattern, groupId } from "../../src/domain/operator/cause.ts";

describe("the pattern of an error", () => {
  it.each([
    ["connect ETIMEDOUT 10.0.3.17:5432", "connect ETIMEDOUT *"],
    ["timeout after 30000ms", "timeout after *"],
    ["order-7 and order-123456 failed", "order-* and order-* failed"],
    ["request abcdefab-cdef-abcd-efab-cdefabcdefab failed", "request * failed"],
    ["no such customer: cus_NffrFeUfNVxHib", "no such customer: cus_*"],
    ["commit deadbeef is gone since 2026-12-25T10:00:00.123Z", "commit * is gone since *"],
    ["cannot mail first.last+tag@example.com", "cannot mail *"],
    [
      "\n java.net.SocketTimeoutException: card_declined\r\n\tat A.b(A.java:7)",
      "java.net.SocketTimeoutException: card_declined",
    ],
    ["支払い 42 が失敗", "支払い * が失敗"],
    ["", ""],
  ])("of %j is %j", (error, pattern) => {
    expect(errorPattern(error)).toBe(pattern);
  });

  it("is short and valid Unicode for any error", () => {
    const pattern = errorPattern(`x${"😀".repeat(2000)}`);
    expect([pattern.length, pattern.isWellFormed()]).toEqual([200, true]);
  });

  it("gives each operation its own group", () => {
    expect(groupId("a", "b")).not.toBe(groupId("ab", ""));
  });
});
