/** What format 2 stores. These tests read and change the bytes directly, bypassing each store. */
import { randomBytes } from "node:crypto";
import { deflateRawSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { locationOf, type RecordAddress } from "../../../src/domain/address.ts";
import type { UnknownExtension } from "../../../src/domain/record.ts";
import { packRecord } from "../../../src/store/format/record.ts";
import { storedSlot, withSlot } from "../../../src/store/format/record-slot.ts";
import { ShardKeys } from "../../../src/store/redis/scripts/keys.ts";
import type { Harness } from "../../conformance/harness.ts";
import { DAY, HOUR, LEASE, result } from "../../support/commands.ts";
import { openEmbedded } from "../../support/embedded-harness.ts";
import { openRedis } from "../../support/redis-harness.ts";
import { serveStore } from "../../support/sidecar.ts";
import { narrow, subjectOf } from "../../support/subject.ts";

// Format 2 of the stored data adds compression and "extensions": typed entries in a block inside the record. A record
// without extensions keeps layout version 1. One extension holds the slot (the hash partition) of a record in a stream.
// Bit 0x40 of an extension's type marks it as needed only until the record finishes, and bit 0x80 marks it as required
// for reading the record.

type Part = "record" | "body";

interface RawAccess extends Harness {
  read(part: Part, at: RecordAddress): Promise<Buffer>;
  write(part: Part, at: RecordAddress, bytes: Buffer): Promise<unknown>;
}

async function redis(): Promise<RawAccess> {
  const harness = await openRedis(1);
  const keyOf = (part: Part, at: RecordAddress) => new ShardKeys()[part](locationOf(at));
  return {
    ...harness,
    read: async (part, at) => (await harness.call("GET", keyOf(part, at))) as Buffer,
    write: (part, at, bytes) => harness.call("SET", keyOf(part, at), bytes),
  };
}

async function embedded(): Promise<RawAccess> {
  const harness = await openEmbedded();
  const keyOf = async (part: Part, at: RecordAddress) => {
    if (part === "record") return harness.keyOf(at);
    const id = Buffer.from(locationOf(at).id, "base64url").toString("latin1");
    return Buffer.from((await harness.keys()).find((key) => key[0] === "b" && key.includes(id)) ?? "", "latin1");
  };
  return {
    ...harness,
    read: async (part, at) => harness.database().read(await keyOf(part, at)) ?? Buffer.alloc(0),
    write: async (part, at, value) => harness.tamper([{ key: await keyOf(part, at), value }]),
  };
}

const json = (bytes: number) => Buffer.alloc(bytes, '{"status":"paid","amount":100}');

describe.each(Object.entries({ embedded, redis }))("in the %s store", (_name, open) => {
  let store: RawAccess;
  beforeAll(async () => {
    store = await open();
  });
  afterAll(() => store.close());

  /** A retryable record to which a newer version has added these extensions. */
  async function extended(unknown: readonly UnknownExtension[]) {
    const effect = subjectOf(store);
    const { record } = await effect.fail((await effect.start()).record.token, { retryAfterMs: 1 });
    const extensions = { history: [], traceparent: undefined, ...record.extensions, unknown };
    await store.write("record", effect.at, packRecord({ ...record, extensions }, "").record);
    await store.advance(1);
    return effect;
  }

  async function finished(body: Buffer, on = store) {
    const effect = subjectOf(on);
    await effect.finish((await effect.start()).record.token, { result: result({ body }) });
    return effect;
  }

  it("a record with one attempt and no stream is stored with layout version 1", async () => {
    expect((await store.read("record", (await finished(json(10))).at))[0]).toBe(1);
  });

  it("a record in a stream stores its slot in every state", async () => {
    const effect = subjectOf(store, { stream: "account 1" });
    const { token } = (await effect.start()).record;
    const steps = [() => {}, () => effect.checkpoint(token), () => effect.finish(token), () => effect.forget()];
    for (const step of steps) {
      await step();
      expect(storedSlot(await store.read("record", effect.at))).toBe(locationOf(effect.at).slot);
    }
  });

  it("a record from format 1, which has no slot, gets it at Complete", async () => {
    const effect = subjectOf(store, { stream: "account 1" });
    const { record } = await effect.start();
    const { id, slot } = locationOf(effect.at);
    const bytes = Buffer.from(packRecord(record, id).record);
    expect([bytes[0], storedSlot(bytes), storedSlot(withSlot(bytes, slot))]).toEqual([1, undefined, slot]);
    await store.write("record", effect.at, bytes);
    await effect.finish(record.token);
    expect(storedSlot(await store.read("record", effect.at))).toBe(slot);
  });

  it("unknown extensions survive every change, but those with bit 0x40 are dropped at Complete", async () => {
    const unknown = [9, 0x3f, 0x42].map((type) => ({ type, value: Buffer.from(`value of ${type}`) }));
    const effect = await extended(unknown);
    await effect.release((await effect.start()).record.token);
    await effect.start();
    await store.advance(LEASE);
    const { token } = (await effect.start()).record;
    await effect.renew(token);
    await effect.checkpoint(token);
    await effect.fail(token);
    expect((await effect.read()).extensions?.unknown).toEqual(unknown);
    await effect.finish(token);
    expect((await effect.read()).extensions?.unknown).toEqual(unknown.slice(0, 2));
  });

  it("a record with an unknown required extension fails every call, even with fail_open set", async () => {
    const effect = await extended([{ type: 0x85, value: Buffer.alloc(0) }]);
    const before = await store.read("record", effect.at);
    for (const call of [effect.begin, effect.get, () => effect.complete(1n), effect.resolve, effect.forget]) {
      await expect(call()).rejects.toMatchObject({ code: "RECORD_TOO_NEW" });
    }
    const served = await serveStore(store.store, {
      env: { ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LAPSE_POLICY: "take_over" },
    });
    onTestFinished(() => served.stop());
    await expect(served.client.begin({ address: effect.at })).rejects.toThrow(/UNAVAILABLE.*update this sidecar/);
    expect(await store.read("record", effect.at)).toEqual(before);
  });

  it.each([
    ["a block longer than the record", 74],
    ["an entry longer than the block", 79],
  ])("%s is reported as STORE_DAMAGED, and the record can be forgotten", async (_case, offset) => {
    const effect = await extended([]);
    await store.write("record", effect.at, (await store.read("record", effect.at)).fill(0x7f, offset, offset + 1));
    await expect(effect.begin()).rejects.toMatchObject({ code: "STORE_DAMAGED" });
    await effect.forget();
    await effect.start();
  });

  it.each([
    ["1 KiB of JSON", json(1024), false],
    ["one byte more", json(1025), true],
    ["256 KiB of JSON", json(256 * 1024), true],
    ["random bytes", randomBytes(64 * 1024), false],
    ["bytes that shrink by less than an eighth", Buffer.concat([randomBytes(3700), Buffer.alloc(300)]), false],
  ])("a body is replayed whole, and compressed only if that saves enough: %s", async (_case, body, isCompressed) => {
    const effect = await finished(body);
    expect((await store.read("body", effect.at)).length < body.length).toBe(isCompressed);
    expect(narrow("replay", await effect.begin()).record.result?.body).toEqual(body);
  });

  it("a body that compresses to under 1 KiB is replayed correctly with compact tombstones on", async () => {
    const effect = subjectOf(store);
    const retention = { result: HOUR, tombstone: DAY, compact: true };
    await effect.finish((await effect.start()).record.token, { result: result({ body: json(4000) }), retention });
    expect(narrow("replay", await effect.begin()).record.result?.body).toEqual(json(4000));
  });

  it.each([
    ["inflates beyond its size", deflateRawSync(Buffer.alloc(1_000_000))],
    ["inflates to other bytes", deflateRawSync(Buffer.alloc(4000))],
    ["is truncated", deflateRawSync(json(4000)).subarray(0, 20)],
  ])("a compressed body that %s is never replayed", async (_case, bytes) => {
    const effect = await finished(json(4000));
    await store.write("body", effect.at, bytes);
    await expect(effect.begin()).rejects.toMatchObject({ code: "STORE_DAMAGED" });
  });
});
