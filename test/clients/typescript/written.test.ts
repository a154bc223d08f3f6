/** How messages lie in memory that they share, and what is left of a call once it is over. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { CachedString, ProtobufReader } from "../../../clients/typescript/src/gen/protobuf-reader.ts";
import {
  type EncodedMessage,
  messageBytes,
  ProtobufWriter,
} from "../../../clients/typescript/src/gen/protobuf-writer.ts";
import { PendingCall, PendingCalls, SentMessage } from "../../../clients/typescript/src/pending-calls.ts";
import { joinItems, NO_MESSAGE } from "../../../clients/typescript/src/session-messages.ts";
import "../../support/seeded.ts";

function bytesIn(message: Buffer): Buffer[] {
  const found: Buffer[] = [];
  for (const reader = new ProtobufReader(message); reader.next();) found.push(reader.bytes());
  return found;
}

/** Lengths around those at which a message takes one more byte for its length, or another place in memory. */
const length = fc.oneof(
  fc.nat(300),
  ...[127, 128, 1023, 4 * 1024, 16 * 1024, 16_383].map((edge) => fc.integer({ min: edge - 40, max: edge + 40 })),
  fc.constant(60_000),
);
const message = fc.tuple(length, fc.nat(255), fc.boolean());

describe("messages that share memory", () => {
  it("stay as they were written, alone and as items of a batch, whatever is written or given up later", async () => {
    const check = fc.property(fc.array(message, { minLength: 1, maxLength: 60 }), fc.nat(3), (given, leaveOut) => {
      const writer = new ProtobufWriter();
      const kept: { readonly body: Buffer; readonly written: EncodedMessage }[] = [];
      for (const [bytes, filling, abandoned] of given) {
        const body = Buffer.alloc(bytes, filling);
        writer.begin();
        writer.presentBytes(7, body);
        if (!abandoned) kept.push({ body, written: writer.take() });
      }
      const same = (read: Buffer | undefined, { body }: (typeof kept)[number]) => read?.equals(body) === true;
      expect(kept.every((one) => same(bytesIn(messageBytes(one.written))[0], one))).toBe(true);
      const chosen = kept.filter((_, index) => leaveOut === 0 || index % (leaveOut + 1) !== 0);
      const items = bytesIn(joinItems(chosen.map(({ written }) => written)));
      expect(items).toHaveLength(chosen.length);
      expect(chosen.every((one, index) => same(bytesIn(items[index] ?? Buffer.alloc(0))[0], one))).toBe(true);
    });
    await fc.assert(check);
  });

  it("leave in one piece that is not copied when they were written in one go", () => {
    const writer = new ProtobufWriter();
    const items = Array.from({ length: 20 }, () => {
      writer.begin();
      writer.presentText(1, "x".repeat(150));
      return writer.take();
    });
    expect(joinItems(items).buffer).toBe(items[0]?.bytes.buffer);
  });
});

describe("a text that is mostly the same", () => {
  const read = (text: string, cached: CachedString) => {
    const writer = new ProtobufWriter();
    writer.begin();
    writer.presentText(1, text);
    const reader = new ProtobufReader(messageBytes(writer.take()));
    expect(reader.next()).toBe(1);
    const found = reader.cachedText(cached);
    expect(reader.next()).toBe(0);
    return found;
  };

  it.each(["", "charge", "chargé", "Ã©", "é", "charges", "charg"])("is read as what stands there: %s", (text) => {
    for (const before of ["", "charge", "chargé", "Ã©", "é"]) {
      const cached = new CachedString();
      read(before, cached);
      expect(read(text, cached)).toBe(text);
    }
  });
});

describe("a call that is over", () => {
  function open(pending: PendingCalls) {
    const ended: unknown[] = [];
    const end = (how: unknown) => ended.push(how);
    const given = {
      request: { ...NO_MESSAGE, end: 1 },
      deadline: 0,
      signal: undefined,
      traceparent: undefined,
      retry: true,
      timeoutMs: 5000,
    };
    return { ended, call: new PendingCall<string>({ ...given, pending, resolve: end, reject: end }) };
  }

  it("is settled once, and leads neither to its message nor to other calls", () => {
    const pending = new PendingCalls();
    const calls = Array.from({ length: 5 }, () => open(pending));
    const message = new SentMessage(calls.map(({ call }) => call));
    for (const place of [2, 0, 4]) {
      const { call, ended } = calls[place]!;
      call.succeed("done");
      call.succeed("again");
      call.giveUp("CANCELLED", "too late", "CLIENT_CLOSED");
      expect(ended).toEqual(["done"]);
      expect(call).toMatchObject({ settled: true, request: NO_MESSAGE, previous: undefined, next: undefined });
    }
    expect(pending.size).toBe(2);
    expect(message.received()).toHaveLength(5);
    expect(message.received()).toEqual([]);
  });

  it("is not given up with those that are not, each of which is", () => {
    const pending = new PendingCalls();
    const calls = Array.from({ length: 4 }, () => open(pending));
    calls[1]?.call.succeed("done");
    pending.giveUpAll("CANCELLED", "the client was closed", "CLIENT_CLOSED");
    expect(pending.size).toBe(0);
    expect(calls[1]?.ended).toEqual(["done"]);
    const closed = [{ code: "CANCELLED", reason: "CLIENT_CLOSED", outcomeUnknown: false }];
    for (const place of [0, 2, 3]) expect(calls[place]?.ended).toMatchObject(closed);
    const late = open(pending);
    expect(pending.size).toBe(1);
    late.call.succeed("done");
    expect(pending.size).toBe(0);
  });
});
