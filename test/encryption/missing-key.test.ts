/** Two sidecars on one store: one encrypts, and the other has a key file without that key. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { OncewardError } from "../../src/base/errors.ts";
import { epochMs } from "../../src/base/units.ts";
import { keyIdOf } from "../../src/config/encryption/key-file.ts";
import { typeDigest } from "../../src/domain/inbox/type-digest.ts";
import { encryptedStore } from "../../src/store/encryption/store.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { address, beginCommand, freshNamespace } from "../support/commands.ts";
import { refusalOf } from "../support/grpc.ts";
import { openEmbeddedInbox } from "../support/inbox-harness.ts";
import { TestQueue } from "../support/inbox-queue.ts";
import { interposed } from "../support/interposed.ts";
import { WHO } from "../support/operator.ts";
import { type Served, serveStore } from "../support/sidecar.ts";
import { FIRST, keysOf, SECOND, withKeys } from "./keys.ts";

const MISSING = expect.objectContaining({ code: "KEY_MISSING", message: expect.stringContaining(keyIdOf(FIRST)) });
const RESULT = { body: Buffer.from("paid"), contentType: "text/plain", metadata: { id: "ch_17" } };

let harness: Awaited<ReturnType<typeof openEmbeddedInbox>>;
let stores: Record<"has" | "lacks" | "lost", IdempotencyStore>;
const served: Served[] = [];
let has: Served["client"];
let lacks: Served["client"];
let lost: Served["client"];

async function serve(store: IdempotencyStore) {
  const one = await serveStore(store, { env: { ONCEWARD_FAIL_OPEN: "true", ONCEWARD_LAPSE_POLICY: "take_over" } });
  served.push(one);
  return one.client;
}

beforeAll(async () => {
  harness = await openEmbeddedInbox();
  const { store } = harness;
  stores = {
    has: withKeys(store),
    lacks: withKeys(store, [SECOND]),
    lost: withKeys(store, [SECOND], { lost: [FIRST] }),
  };
  has = await serve(stores.has);
  lacks = await serve(stores.lacks);
  lost = await serve(stores.lost);
});
afterAll(async () => {
  await Promise.all(served.map((one) => one.stop()));
  await harness.close();
});

async function started(given: object = {}) {
  const at = address({ namespace: freshNamespace() });
  const { attempt } = await has.begin({ address: at, ...given });
  return { address: at, fencingToken: attempt?.fencingToken ?? "" };
}

async function finished() {
  const attempt = await started();
  await has.complete({ ...attempt, kind: "SUCCEEDED", result: RESULT });
  return attempt;
}

async function checkpointed(given: object = {}) {
  const attempt = await started(given);
  await has.checkpoint({ ...attempt, name: "charged", data: Buffer.from("ch_17") });
  return attempt;
}

async function expectKeyMissing(call: Promise<unknown>): Promise<void> {
  const { code, errorInfo, message } = await refusalOf(call);
  expect([code, errorInfo?.reason]).toEqual(["UNAVAILABLE", "KEY_MISSING"]);
  expect(message).toContain(keyIdOf(FIRST));
}

describe("a sidecar that lacks a record's key", () => {
  it("fails a Begin and a Get of its result, despite fail_open, and serves the rest of a batch", async () => {
    const { address: at } = await finished();
    await expectKeyMissing(lacks.begin({ address: at }));
    await expectKeyMissing(lacks.get({ address: at }));
    const { items } = await lacks.beginBatch({ items: [{ address: at }, { address: address() }] });
    expect(items.map((item) => item.response?.outcome ?? item.error?.code)).toEqual([14, "STARTED"]);
    expect(await has.begin({ address: at })).toMatchObject({ outcome: "REPLAY", record: { result: RESULT } });
  });

  it("warns with the key's id until 15 minutes after it was last needed, but not for a list", async () => {
    let minutes = 0;
    const store = encryptedStore(harness.store, keysOf([SECOND]), epochMs(0), { now: () => epochMs(minutes * 60_000) });
    const client = await serve(store);
    const warnings = async () => (await client.getServerInfo({})).warnings.filter(({ code }) => code === "KEY_MISSING");
    const { records } = await client.listRecords({ namespace: (await checkpointed()).address.namespace });
    expect([records.length, await warnings()]).toEqual([1, []]);
    const { address: at } = await finished();
    for (minutes of [0, 10]) await expectKeyMissing(client.begin({ address: at }));
    minutes = 25;
    expect(await warnings()).toEqual([MISSING]);
    minutes = 26;
    expect(await warnings()).toEqual([]);
  });

  it("releases an attempt that would start without its checkpoint", async () => {
    const attempt = await checkpointed();
    await has.release(attempt);
    await expectKeyMissing(lacks.begin({ address: attempt.address, maxAttempts: 1 }));
    const next = await has.begin({ address: attempt.address, maxAttempts: 1 });
    expect(next.attempt).toMatchObject({ number: 1, checkpoint: { data: Buffer.from("ch_17") } });
  });

  it.each([
    ["TAKE_OVER", "RETRYABLE", { outcome: "STARTED", attempt: { number: 2, maybeExecuted: true } }],
    ["HOLD", "UNKNOWN", { outcome: "UNRESOLVED" }],
  ])("uses no attempt after a lapse under %s, and leaves the record %s", async (lapsePolicy, state, next) => {
    const attempt = await checkpointed({ lapsePolicy });
    await has.renew({ ...attempt, endLease: true });
    await expectKeyMissing(lacks.begin({ address: attempt.address, lapsePolicy: "TAKE_OVER" }));
    const { record } = await has.get({ address: attempt.address });
    expect(record).toMatchObject({ state, attempts: 1, checkpoint: { data: Buffer.from("ch_17") } });
    expect(await has.begin({ address: attempt.address, lapsePolicy: "HOLD" })).toMatchObject(next);
  });

  it("does not fail open if that release fails", async () => {
    const attempt = await checkpointed();
    await has.release(attempt);
    const failing = interposed(harness.store, async (call) => {
      if (call === "release") throw new OncewardError("STORE_UNAVAILABLE", "the store is down");
    });
    const client = await serve(withKeys(failing, [SECOND]));
    await expectKeyMissing(client.begin({ address: attempt.address }));
  });

  it("leaves a resumed attempt running, and reports it to duplicates", async () => {
    const attempt = await checkpointed({ attemptId: "a" });
    await expectKeyMissing(lacks.begin({ address: attempt.address, attemptId: "a" }));
    expect((await lacks.begin({ address: attempt.address })).outcome).toBe("IN_PROGRESS");
    expect((await has.renew(attempt)).outcome).toBe("RENEWED");
    const { record } = await lacks.begin({ address: attempt.address, attemptId: "a", resumeOnly: true });
    expect(record?.fencingToken).toBe(attempt.fencingToken);
  });

  it("does not show a held record without its checkpoint's data, except in a list", async () => {
    const attempt = await checkpointed({ lapsePolicy: "HOLD" });
    await has.renew({ ...attempt, endLease: true });
    await expectKeyMissing(lacks.begin({ address: attempt.address }));
    await expectKeyMissing(lacks.get({ address: attempt.address }));
    const { records } = await lacks.listRecords({ namespace: attempt.address.namespace });
    expect(records).toMatchObject([{ state: "UNKNOWN", checkpoint: { name: "charged", data: Buffer.alloc(0) } }]);
    expect((await lacks.resolve({ address: attempt.address, resolution: "FAILED", ...WHO })).outcome).toBe("RESOLVED");
  });

  it("reports an unresolved record's unreadable checkpoint to callers of the store, such as the proxy", async () => {
    const attempt = await checkpointed({ lapsePolicy: "HOLD" });
    await has.renew({ ...attempt, endLease: true });
    const command = beginCommand();
    expect(await stores.has.begin(attempt.address, command)).toMatchObject({ kind: "unresolved" });
    await expect(stores.lacks.begin(attempt.address, command)).rejects.toEqual(MISSING);
  });

  it("completes an attempt, and compares only the state of a repeat", async () => {
    const running = await checkpointed();
    expect((await lacks.complete({ ...running, kind: "SUCCEEDED", result: RESULT })).outcome).toBe("STORED");
    const attempt = await finished();
    const repeat = async (client: typeof has, kind: "SUCCEEDED" | "FAILED", body: string) =>
      (await client.complete({ ...attempt, kind, result: { ...RESULT, body: Buffer.from(body) } })).resultDiffers;
    expect([await repeat(has, "SUCCEEDED", "paid"), await repeat(has, "SUCCEEDED", "other")]).toEqual([false, true]);
    expect([await repeat(lacks, "SUCCEEDED", "other"), await repeat(lacks, "FAILED", "paid")]).toEqual([false, true]);
    const fenced = await lacks.complete({ ...attempt, fencingToken: "1", kind: "SUCCEEDED" });
    expect(fenced).toMatchObject({ outcome: "FENCED", record: { result: { contentType: "", metadata: {} } } });
  });

  it("forgets it, and describes it without ciphertext if a condition fails", async () => {
    const { address: at } = await finished();
    const fenced = await lacks.forget({ address: at, fencingToken: "1", ...WHO });
    expect(fenced.record?.result).toMatchObject({ contentType: "", omitted: ["body", "metadata", "content_type"] });
    expect((await lacks.forget({ address: at, ...WHO })).outcome).toBe("FORGOTTEN");
  });
});

describe("a sidecar whose key file marks a record's key as lost", () => {
  it("replays it like an erased record", async () => {
    const [{ address: at }, { address: erased }] = [await finished(), await finished()];
    await stores.lacks.erase(erased);
    const replay = await lost.begin({ address: at });
    expect(replay).toMatchObject({ outcome: "REPLAY", record: { resultOmitted: true } });
    expect(replay.record?.result).toEqual((await has.begin({ address: erased })).record?.result);
  });

  it("still starts no attempt without its checkpoint", async () => {
    const attempt = await checkpointed();
    await has.release(attempt);
    await expectKeyMissing(lost.begin({ address: attempt.address }));
  });
});

describe("an event with the id of an encrypted one", () => {
  async function queues() {
    const own = new TestQueue(await stores.has.inbox.open());
    const on = async (store: IdempotencyStore) => new TestQueue(await store.inbox.open(), own);
    const plain = await on(withKeys(harness.store, [FIRST], { current: null }));
    return { has: own, plain, lacks: await on(stores.lacks), lost: await on(stores.lost) };
  }

  it("is compared before the stored one is queued again, whichever of them is encrypted", async () => {
    const { has: encrypting, plain } = await queues();
    await encrypting.add("a", { digest: "one" });
    await plain.add("b", { digest: "one" });
    await encrypting.drain();
    const outcomes = [encrypting.add("a", { digest: "two" }), plain.add("a", { digest: "two" })];
    expect(await Promise.all([...outcomes, encrypting.add("b", { digest: "two" })])).toEqual(Array(3).fill("mismatch"));
    expect(await encrypting.claim()).toEqual([]);
    expect(await plain.add("a", { digest: "one" })).toBe("duplicate");
  });

  it("is a mismatch if both arrive at once", async () => {
    const { has: queue } = await queues();
    const outcomes = await Promise.all(["one", "two"].map((digest) => queue.add("a", { digest })));
    expect(outcomes.sort()).toEqual(["accepted", "mismatch"]);
  });

  it("fails while the key is missing, and so does reading the stored one", async () => {
    const all = await queues();
    await all.has.add("a", { digest: "one" });
    await expect(all.lacks.add("a", { digest: "two" })).rejects.toEqual(MISSING);
    await expect(all.lacks.body("a")).rejects.toEqual(MISSING);
    const withoutFile = new TestQueue(harness.inbox, all.has);
    await expect(withoutFile.body("a")).rejects.toMatchObject({ code: "KEY_MISSING" });
    expect(await all.lacks.list("line")).toEqual(["a"]);
  });

  it.each(["one", "", typeDigest("paid")])("with a lost key fails until that was delivered (%j)", async (digest) => {
    const all = await queues();
    await all.has.add("a", { digest });
    await expect(all.lost.add("a", { digest })).rejects.toEqual(MISSING);
    await all.has.drain();
    expect(await all.lost.add("a", { digest })).toBe("duplicate");
    expect(await all.lost.add("a", { digest: "two" })).toBe(digest.startsWith("type") ? "mismatch" : "duplicate");
    expect(await all.lost.claim()).toEqual([]);
  });
});
