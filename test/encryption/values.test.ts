/** What the wrapper writes and reads. `recorded.json` has values that 0.5.0 wrote: never regenerate it. */
import { createDecipheriv } from "node:crypto";
import { expand } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keyIdOf } from "../../src/config/encryption/key-file.ts";
import { CHUNK_BYTES } from "../../src/domain/inbox/event.ts";
import type { StoredRecord } from "../../src/domain/record.ts";
import { type Context, decrypt, encrypt } from "../../src/store/encryption/cipher.ts";
import { encryptedInbox } from "../../src/store/encryption/inbox.ts";
import { decryptRecord } from "../../src/store/encryption/records.ts";
import { readBodyChunk } from "../../src/store/inbox/payload.ts";
import type { InboxStore } from "../../src/store/inbox-port.ts";
import { observedStore } from "../../src/store/observed.ts";
import { openTelemetry } from "../../src/telemetry/telemetry.ts";
import { result, resultOf } from "../support/commands.ts";
import { openEmbeddedInbox } from "../support/inbox-harness.ts";
import { TestQueue } from "../support/inbox-queue.ts";
import { plain } from "../support/plain.ts";
import { resultOf as shownResult, subjectOf } from "../support/subject.ts";
import { FIRST, keysOf, SECOND, withKeys } from "./keys.ts";
import recorded from "./recorded.json" with { type: "json" };

const keys = keysOf([SECOND, FIRST]);
const address = { namespace: "shop", operation: "charge", stream: "kundé", key: "order-17" };
const CHECKPOINT: Context = ["checkpoint", "shop", "charge", "kundé", "order-17"];
const DAMAGED = expect.objectContaining({ code: "STORE_DAMAGED" });
const bytes = (text: string) => Buffer.from(text, "base64");

let harness: Awaited<ReturnType<typeof openEmbeddedInbox>>;
beforeAll(async () => {
  harness = await openEmbeddedInbox();
});
afterAll(() => harness.close());

describe("recorded values", () => {
  it("are AES-256-GCM under a key from HKDF-Expand, as another implementation confirms", () => {
    const value = bytes(recorded.checkpoint);
    const info = Buffer.concat(
      CHECKPOINT.flatMap((part) => [Buffer.of(0, Buffer.byteLength(part)), Buffer.from(part)]),
    );
    const decipher = createDecipheriv("aes-256-gcm", expand(sha256, FIRST, info, 32), value.subarray(10, 22));
    decipher.setAuthTag(value.subarray(22, 38));
    expect(`${decipher.update(value.subarray(38))}${decipher.final()}`).toBe("half");
    expect([value.toString("hex", 6, 10), keyIdOf(FIRST)]).toEqual([recorded.keyId, recorded.keyId]);
  });

  it("give the result, the checkpoint and the event", async () => {
    const stored = { contentType: recorded.result, body: bytes(recorded.resultBody) };
    const finished = { address, state: "succeeded", result: stored } as unknown as StoredRecord;
    const fields = { contentType: "text/plain", metadata: { status: "201" }, reference: "ch_17" };
    const expected = result({ body: Buffer.alloc(2000, "paid "), ...fields });
    expect(plain(decryptRecord(keys, finished))).toEqual(plain({ ...finished, result: expected }));
    const running = { address, checkpoint: { data: bytes(recorded.checkpoint) } } as unknown as StoredRecord;
    expect(decryptRecord(keys, running)).toEqual({ address, checkpoint: { data: Buffer.from("half") } });

    const head = { position: { eventId: "event-id" }, details: { encryptedDigest: recorded.eventDigest } };
    const inbox = encryptedInbox({ head: async () => head } as unknown as InboxStore, keys);
    const source = { namespace: "shop", source: "orders" };
    const read = (await inbox.head(source, "event-id")) ?? expect.unreachable();
    const decoded = inbox.decrypt?.(source, read, { method: recorded.eventRequest, query: "", headers: [] });
    expect([read.digest, decoded?.request, decoded?.decryptChunk(0, bytes(recorded.eventBody)).toString()]).toEqual([
      "abc",
      { method: "PUT", query: "?a=1", headers: ["X-Name", "ÿ"] },
      "shipped",
    ]);
  });

  it("are rejected if a byte of the nonce, the tag or the ciphertext changes, or if they are truncated", () => {
    const value = bytes(recorded.checkpoint);
    for (let at = 10; at < value.length; at++) {
      const changed = value.map((byte, n) => (n === at ? byte ^ 1 : byte));
      expect(() => decrypt(keys, CHECKPOINT, changed)).toThrow(DAMAGED);
      expect(() => decrypt(keys, CHECKPOINT, value.subarray(0, at))).toThrow(DAMAGED);
    }
  });

  it.each<Context>([
    ["result", "shop", "charge", "kundé", "order-17"],
    ["checkpoint", "shop", "charge", "kundé", "order-18"],
    ["checkpoint", "shop", "charge", "kundéorder-17", ""],
    ["checkpoint", "other", "charge", "kundé", "order-17"],
  ])("are rejected as the %s of %s, %s, %s, %s", (kind, ...parts) => {
    expect(() => decrypt(keys, [kind as Context[0], ...parts], recorded.checkpoint)).toThrow(DAMAGED);
  });
});

describe("the wrapper", () => {
  const subject = (store = withKeys(harness.store)) => subjectOf({ ...harness, store } as never);

  it("gives equal values different nonces, and uses the selected key", () => {
    const values = [1, 2].map(() => encrypt(keys, CHECKPOINT, Buffer.from("half")));
    expect(new Set(values.map((value) => value.toString("hex", 10, 22))).size).toBe(2);
    expect(values.map((value) => value.toString("hex", 6, 10))).toEqual([keyIdOf(SECOND), keyIdOf(SECOND)]);
  });

  it("rejects an event whose chunks were swapped, even where no checksum is verified", async () => {
    const inbox = await withKeys(harness.store).inbox.open();
    const queue = new TestQueue(inbox);
    await queue.add("a", { body: Buffer.alloc(3 * CHUNK_BYTES) });
    const head = await queue.head("a");
    await harness.overwrite(queue, head, 1, await inbox.chunk(queue, head, 2));
    expect((await readBodyChunk({ inbox, source: queue, head }, 2)).body.equals(Buffer.alloc(CHUNK_BYTES))).toBe(true);
    await expect(readBodyChunk({ inbox, source: queue, head }, 1)).rejects.toEqual(DAMAGED);
  });

  it("compresses a body before it encrypts it", async () => {
    const one = subject();
    await one.finish((await one.start()).record.token, { result: result({ body: Buffer.alloc(100_000, "paid ") }) });
    const stored = await harness.store.get(one.at);
    expect(stored).toMatchObject({ record: { result: { bodySize: expect.toSatisfy((size) => size < 2000) } } });
  });

  it("stores the largest result, with as many metadata names as fit", async () => {
    const names = Array.from({ length: 4096 }, (_, n) => String.fromCharCode(32 + (n >> 6), 32 + (n & 63)));
    const metadata = Object.fromEntries(names.map((name) => [name, ""]));
    const { body = Buffer.alloc(0) } = resultOf(2 ** 20, 2 ** 20);
    const largest = result({ body, metadata, contentType: "t".repeat(256), reference: "r".repeat(2048) }, 2 ** 20);
    const one = subject();
    await one.finish((await one.start()).record.token, { result: largest });
    expect(largest.omitted).toEqual([]);
    expect(shownResult((await one.get()) as never)).toEqual(plain(largest));
  });

  it("makes only its own record unreadable if a caller's plain value begins like an encrypted one", async () => {
    const store = withKeys(harness.store, [FIRST], { current: null });
    const [marked, other] = [subject(store), subject(store)];
    await marked.finish((await marked.start()).record.token, { result: result({ contentType: recorded.result }) });
    await other.finish((await other.start()).record.token, { result: result({ body: bytes(recorded.resultBody) }) });
    await expect(marked.begin()).rejects.toEqual(DAMAGED);
    expect(shownResult((await other.begin()) as never)).toEqual(plain(result({ body: bytes(recorded.resultBody) })));
  });

  /** Types force the wrapper to list every required member. This list also covers the optional ones. */
  it("has every member of the store and its inbox, and passes through only those without payloads", async () => {
    const store = withKeys(harness.store);
    const members = (object: object) => Object.keys(object).sort();
    const wrapped = "begin beginMany checkpoint complete completeMany erase forget get inbox list resolve status";
    const without = "census close formats indexes keep keepResult lastTokenAt release renew sequences shardOf watch";
    // `own` serves copies, which keep the ciphertext.
    expect(members(store)).toEqual(`${wrapped} ${without} own`.split(" ").sort());
    const { transitions: durations, tracing } = openTelemetry();
    expect(members(observedStore(harness.store, { durations, tracing }))).toEqual(members(store));
    const ofInbox = "add decrypt events head list step chunk erase replay setPaused sources trim";
    expect(members(await store.inbox.open())).toEqual(ofInbox.split(" ").sort());
  });
});
