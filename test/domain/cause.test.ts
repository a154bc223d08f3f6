import { describe, expect, it } from "vitest";
import { causePattern, errorPattern, groupId } from "../../src/domain/operator/cause.ts";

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

  it.each([
    "provider returned N",
    "Request failed with status code N",
    "N Server Error: for url",
    "HTTP Error N: no reason",
    "HTTPN",
    "upstream_http_N",
    '{"statusCode":N}',
    "The remote server returned an error: (N) no reason.",
    "[N] during [POST]",
    "Anbieter antwortete mit N",
    "ステータスNで失敗",
    "gateway error 500: provider returned N.",
  ])("keeps the HTTP status in %j", (template) => {
    const errors = ["402", "429", "503", "522"].map((status) => template.replace("N", status));
    expect(errors.map(errorPattern)).toEqual(errors);
  });

  it.each([
    ["order N: provider returned 503 after N ms", 1],
    ["cart N failed: HTTP/1.1 402 Payment Required", 1],
    ["charge of N failed", 1],
    ["declined: N EUR, USD N, $N, N €, N.00, 1,N", 1],
    ["waited N seconds, Nms, N ms", 1],
    ["query returned N rows", 1],
    ["ch_N, inv-N, #N, /orders/N, user_id=N, 10.0.0.N:N, A.java:N", 1],
    ["Kunde N, Rechnung N", 70],
  ])("does not split %j by its ids, amounts or durations", (template, groupsMax) => {
    const errors = Array.from({ length: 1000 }, (_, n) => template.replaceAll("N", String(n)));
    expect(new Set(errors.map(errorPattern)).size).toBeLessThanOrEqual(groupsMax);
  });

  it("is short and valid Unicode for any error", () => {
    const pattern = errorPattern(`x${"😀".repeat(2000)}`);
    expect([pattern.length, pattern.isWellFormed()]).toEqual([200, true]);
  });

  it("gives each operation its own group", () => {
    const id = (operation: string, pattern: string) =>
      groupId({ operation, pattern, held: false, maybeExecuted: false });
    expect(id("a", "b")).not.toBe(id("ab", ""));
  });
});

describe("the pattern of a cause", () => {
  it.each([
    "17",
    "404",
    "8e03978e-40d5-43e8-bc93-6894a57f9324",
    "V1StGXR8_Z5jdHi6B-myT",
    "cus_NffrFeUfNVxHib",
    "QXZPLM",
    "deadbeef",
    "ann%40example.com",
  ])("has * for the id %s in a path", (id) => {
    expect(causePattern(`POST /v2/status/${id}/pay: status 500, TypeError`)).toBe(
      "POST /v2/status/*/pay: status 500, TypeError",
    );
  });

  it.each(["POST /createPaymentIntentForUser: status 503", "PUT /v1/credit-notes/: the upstream returned 502"])(
    "keeps a route's names and the status: %s",
    (cause) => expect(causePattern(cause)).toBe(cause),
  );
});
