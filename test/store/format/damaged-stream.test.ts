import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { streamLocationOf } from "../../../src/domain/address.ts";
import { streamKey as embeddedKey } from "../../../src/store/embedded/keys.ts";
import { streamKey } from "../../../src/store/redis/scripts/keys.ts";
import type { Harness } from "../../conformance/harness.ts";
import { openEmbedded } from "../../support/embedded-harness.ts";
import { streamOf } from "../../support/ordered.ts";
import { openRedis } from "../../support/redis-harness.ts";
import { serveStore } from "../../support/sidecar.ts";

type At = Parameters<typeof streamLocationOf>[0];

const NO_STREAM = Buffer.from("no stream");

/** Each store, with a function that replaces a stream by invalid bytes. */
const STORES = {
  embedded: async () => {
    const harness = await openEmbedded();
    const damage = (at: At, value = NO_STREAM) =>
      harness.tamper([{ key: embeddedKey(streamLocationOf(at).id), value }]);
    return { harness, damage };
  },
  redis: async () => {
    const harness = await openRedis(1);
    const damage = (at: At, value = NO_STREAM) => harness.call("SET", streamKey(streamLocationOf(at)), value);
    return { harness, damage };
  },
} satisfies Record<string, () => Promise<{ harness: Harness; damage: (at: At) => Promise<unknown> }>>;

describe.each(Object.entries(STORES))("a stream with corrupt stored state in the %s store", (_name, open) => {
  let harness: Harness | undefined;
  afterEach(() => harness?.close());

  it.each([
    ["one byte short", Buffer.alloc(93, 1)],
    ["another version", Buffer.alloc(94, 2)],
  ])("fails its calls with STORE_DAMAGED until a Reset without an expected position: %s", async (_, value) => {
    const { damage, ...opened } = await open();
    harness = opened.harness;
    const stream = streamOf(harness, "strict_next");
    await stream.commit(1n);
    await damage(stream.at, value);
    const damaged = { code: "STORE_DAMAGED" };
    await expect(stream.effect(2n).begin()).rejects.toMatchObject(damaged);
    await expect(stream.effect(1n).begin()).rejects.toMatchObject(damaged);
    await expect(stream.read()).rejects.toMatchObject(damaged);
    await expect(stream.advance(2n)).rejects.toMatchObject(damaged);
    await expect(stream.reset(1n, 1n)).rejects.toMatchObject(damaged);
    await expect(stream.skip(undefined, 1n)).rejects.toMatchObject(damaged);
    expect(await stream.reset(undefined, 1n)).toMatchObject({ kind: "reset", last: 1n });
    expect(await stream.effect(2n).begin()).toMatchObject({ kind: "started" });
  });

  it("does not prevent the replay of a finished event, alone or in a batch, and is logged", async () => {
    const { damage, ...opened } = await open();
    harness = opened.harness;
    const warn = vi.fn();
    const { client, stop } = await serveStore(harness.store, { logger: { debug() {}, info() {}, warn, error() {} } });
    onTestFinished(() => void stop());
    const eventOf = (sequence: number, payload = "paid") => ({
      address: { namespace: "default", operation: "apply", stream: "account-1", key: `event-${sequence}` },
      ordering: { sequence, mode: "STRICT_NEXT" } as const,
      fingerprint: { payload: Buffer.from(payload) },
    });
    const { address } = eventOf(1);
    const { attempt } = await client.begin(eventOf(1));
    const result = { body: Buffer.from("receipt") };
    await client.complete({ address, fencingToken: attempt?.fencingToken ?? "", kind: "SUCCEEDED", result });
    await damage(address);

    const replay = { outcome: "REPLAY", record: { result } };
    expect(await client.begin(eventOf(1))).toMatchObject(replay);
    expect(warn.mock.calls).toEqual([[expect.anything(), expect.stringContaining("onceward sequence reset")]]);
    expect(await client.begin(eventOf(1, "refunded"))).toMatchObject({ outcome: "MISMATCH" });
    await expect(client.begin(eventOf(2))).rejects.toThrow("INTERNAL");
    const { items } = await client.beginBatch({ items: [eventOf(2), eventOf(1)] });
    expect(items).toMatchObject([{ error: { code: 13 } }, { response: replay }]);
  });

  it("does not prevent a Forget of its records", async () => {
    const { damage, ...opened } = await open();
    harness = opened.harness;
    const stream = streamOf(harness, "strict_next");
    const one = stream.effect(1n);
    await one.start();
    await damage(stream.at);
    expect(await one.forget()).toMatchObject({ kind: "forgotten" });
    expect(await one.state()).toBe("absent");
  });
});
