/** Receivers store these values to recognize a retry. If one changed, a retry across an upgrade would run again. */
import { expect, it } from "vitest";
import { locationOf } from "../../src/domain/address.ts";
import { deliveryKey, encodeHeaderValue, messageId } from "../../src/domain/inbox/header-values.ts";
import { ownAddress } from "../../src/domain/inbox/records.ts";

it("an event keeps its id and its delivery keys", () => {
  const queue = { namespace: "default", source: "orders", target: "upstream" };
  const event = { eventId: locationOf(ownAddress(queue, { key: "order-17-created", stream: "order-17" })).id };
  expect(messageId(event)).toBe("msg_sscPY91X05uHClC6kxCSo159fz3et8pd");
  // printf 'sscPY91X05uHClC6kxCSo159fz3et8pd audit ' | sha256sum, and the same with the run's name at the end.
  expect(deliveryKey(event, { target: "audit", run: "" })).toBe("6052881d9ef1c53652b9d6f90a757ad3");
  expect(deliveryKey(event, { target: "audit", run: "backfill" })).toBe("c0b8b3184e62078aea9cac05496ebd0f");
});

it("a value keeps its encoding", () => {
  expect(encodeHeaderValue('a/b:c=d,\\ "%+\r\n\x7fü😀\ud800')).toBe(
    "a/b:c=d,\\%20%22%25%2B%0D%0A%7F%C3%BC%F0%9F%98%80%EF%BF%BD",
  );
});

it("every character becomes visible ASCII, and decodes to itself", () => {
  const text = String.fromCodePoint(...Array.from({ length: 0x1000 }, (_, n) => n), 0xffff, 0x10ffff);
  const encoded = encodeHeaderValue(text);
  expect(encoded).toMatch(/^[!-~]+$/);
  expect(decodeURIComponent(encoded.replaceAll("+", " "))).toBe(text);
});
