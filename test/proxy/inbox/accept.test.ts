import { randomBytes } from "node:crypto";
import { expect, it, type TestContext } from "vitest";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { RESERVED_BYTES } from "../../../src/store/embedded/inbox/free-space.ts";
import type { InboxTestOptions } from "../../../src/store/embedded/inbox/open.ts";
import { openDatabase } from "../../../src/store/embedded/leveldb/database.ts";
import { openEmbeddedStore } from "../../../src/store/embedded/open.ts";
import { beginCommand } from "../../support/commands.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { HMAC_SENDER } from "../../support/webhook-senders.ts";
import { event, eventually, onBothStores, openLab, PATH } from "./lab.ts";

onBothStores("accepting a webhook", (store) => {
  it("stores it before the 200 and delivers the original request later", async (context) => {
    const lab = await openLab(context, store(), { isPaused: true, webhook: { upstream: "/internal" } });
    const forged = { "onceward-attempt": "7", "onceward-replay": "run" };
    const sent = event("a", { text: "é" }, { authorization: "Basic a2V5", ...forged });
    expect(await lab.post(sent, `${PATH}?version=2`)).toMatchObject({ status: 200, text: "" });
    expect(await lab.status()).toMatchObject({ backlogEntries: 1 });
    await lab.dispatch();
    await lab.settled();
    const { "onceward-replay": _, ...headers } = { ...sent.headers, "onceward-attempt": "1" } as Record<string, string>;
    expect(lab.upstream.received).toMatchObject([
      { method: "POST", url: "/internal?version=2", body: sent.body, headers },
    ]);
    expect(lab.upstream.received[0]?.headers).not.toHaveProperty("onceward-replay");
    expect(await lab.deps.store.get(lab.address("a"))).toMatchObject({ record: { state: "succeeded" } });
  });

  it("acknowledges duplicates, delivers once, and does not count its own Begins as duplicates", async (context) => {
    const lab = await openLab(context, store());
    await Promise.all([lab.accept(event("a")), lab.accept(event("a"))]);
    await lab.settled();
    expect((await lab.post(event("a"))).headers.get("idempotent-replayed")).toBe("true");
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
    expect(lab.deps.inboxCounters.source(PATH).events).toMatchObject({ accepted: 1, duplicate: 2 });
    expect(await lab.deps.store.get(lab.address("a"))).toMatchObject({ record: { duplicates: 0 } });
    expect([...lab.deps.counters.calls()].filter(({ outcome }) => outcome === "replay")).toEqual([]);
  });

  it("frees the memory of each large body once it is stored, and delivers it whole", async (context) => {
    const lab = await openLab(context, store(), { file: { http: { body_max: "3MiB", body_memory: "3MiB" } } });
    const events = ["a", "b", "c"].map((id) => event(id, { text: randomBytes(1_000_000).toString("hex") }));
    for (const sent of events) await lab.accept(sent);
    await lab.settled();
    const received = lab.upstream.received.toSorted((a, b) => a.id.localeCompare(b.id));
    expect(received.map(({ body }, n) => events[n]?.body.equals(body))).toEqual([true, true, true]);
  });

  it("stores nothing that is forged, too long or reuses an id", async (context) => {
    const lab = await openLab(context, store(), {
      webhook: { scheme: "standard" },
      file: { http: { body_max: "1KiB" } },
    });
    await lab.accept(sendNow("standard", { id: "a" }, "msg_1"));
    const forged = { ...sendNow("standard", { id: "b" }, "msg_2"), body: Buffer.from("{}") };
    const rejected = [
      forged,
      sendNow("standard", "x".repeat(2000), "msg_3"),
      sendNow("standard", { id: "c" }, "msg_1"),
    ];
    const responses = await Promise.all(rejected.map((sent) => lab.post(sent)));
    expect(responses.map(({ status }) => status)).toEqual([403, 413, 422]);
    await lab.settled();
    expect(lab.upstream.ids()).toEqual(["a"]);
  });

  it("forwards Slack's challenge and returns the upstream's response", async (context) => {
    const lab = await openLab(context, store(), { webhook: { scheme: "slack" } });
    lab.upstream.respond = (_, response) => void response.end("the challenge");
    expect(await lab.post(sendNow("slack", { type: "url_verification" }))).toMatchObject({ text: "the challenge" });
    expect(await lab.status()).toBeUndefined();
  });

  it("stores every request under id: none, and an identical body once under id: body", async (context) => {
    for (const [id, expected] of [["none", ["a@1", "a@1"]] as const, ["body", ["a@1"]] as const]) {
      const lab = await openLab(context, store(), { isPaused: true, webhook: { scheme: "hmac", ...HMAC_SENDER, id } });
      await lab.accept(sendNow("hmac", { id: "a" }), sendNow("hmac", { id: "a" }));
      expect(lab.upstream.received).toEqual([]);
      await lab.dispatch();
      await lab.settled();
      expect(lab.upstream.attempts()).toEqual(expected);
    }
  });

  it.for([
    [{ backlog_entries: 2 }, "inbox.backlog_entries (2)"],
    [{ backlog_bytes: "8KiB" }, "inbox.backlog_bytes (8KiB)"],
  ] as const)("rejects new events at %o and keeps the accepted ones", async ([inbox, named], context) => {
    const lab = await openLab(context, store(), { isPaused: true, webhook: { inbox } });
    const sized = (id: string) => event(id, { text: "x".repeat(2000) });
    await lab.accept(sized("a"), sized("b"), sized("a"));
    const full = await lab.post(sized("c"));
    expect([full.status, full.headers.get("retry-after")]).toEqual([503, "30"]);
    expect(JSON.parse(full.text)).toMatchObject({
      type: expect.stringMatching(/webhooks\.md#webhook-inbox-full$/),
      detail: expect.stringContaining(named),
    });
    expect(lab.messages()).toContain("rejected a webhook because the inbox is full");
    await lab.dispatch();
    await lab.settled();
    await lab.accept(sized("c"));
    await lab.settled();
    expect(lab.upstream.ids().sort()).toEqual(["a", "b", "c"]);
  });

  it("delivers an empty body and one of many chunks unchanged, with their length", async (context) => {
    const lab = await openLab(context, store());
    const bodies = ["", randomBytes(1_000_000).toString("hex")];
    for (const [n, body] of bodies.entries()) {
      await lab.accept(sendNow("github", body, `id${n}`));
      await lab.settled();
    }
    expect(lab.upstream.received.map(({ headers }) => headers["content-length"])).toEqual(["0", "2000000"]);
    expect(lab.upstream.received.every(({ body }, n) => body.toString() === bodies[n])).toBe(true);
  });

  it("trims delivered events beyond keep_bytes and still deduplicates them", async (context) => {
    const lab = await openLab(context, store(), { webhook: { inbox: { keep_bytes: "0" } } });
    await lab.accept(event("a"));
    await eventually(async () => expect(await lab.status()).toMatchObject({ backlogBytes: 0, keptBytes: 0 }));
    await lab.accept(event("a"));
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
  });
});

it("returns 503 while Redis is down, even with fail_open, and resumes afterwards", async (context) => {
  const redis = await RedisServer.start({ args: ["--appendonly", "yes", "--appendfsync", "always"] });
  context.onTestFinished(() => redis.remove());
  const lab = await openLab(context, redis.url(), { isPaused: true, file: { fail_open: true } });
  await lab.accept(event("before"));
  await redis.kill();
  await lab.dispatch();
  const response = await lab.post(event("during"));
  expect([response.status, JSON.parse(response.text).type]).toEqual([503, expect.stringMatching(/store-unavailable$/)]);
  await eventually(() => expect(lab.messages()).toContain("cannot read the inbox; deliveries are paused"));
  expect(lab.upstream.received).toEqual([]);
  await redis.restart();
  await eventually(() => lab.accept(event("during")));
  await lab.settled();
  expect(lab.upstream.attempts().sort()).toEqual(["before@1", "during@1"]);
});

it("stops accepting before Redis is full, so that Begin and deliveries keep working", async (context) => {
  const redis = await RedisServer.start({ args: ["--maxmemory", "24mb"] });
  context.onTestFinished(() => redis.remove());
  const lab = await openLab(context, redis.url(), { isPaused: true });
  await lab.inbox();
  let accepted = 0;
  const full = await eventually(async () => {
    const { status, text } = await lab.post(event(`e${accepted}`, { text: "x".repeat(200_000) }));
    if (status === 200) throw new Error(`accepted ${++accepted} events`);
    return JSON.parse(text);
  });
  expect(full).toMatchObject({ status: 503, detail: expect.stringContaining("80% of maxmemory") });
  expect(await lab.deps.store.begin(lab.address("other"), beginCommand())).toMatchObject({ kind: "started" });
  await lab.dispatch();
  await lab.settled();
  expect(new Set(lab.upstream.ids()).size).toBe(accepted);
  await eventually(() => lab.accept(event("later")));
});

/** A paused sidecar with an embedded inbox on a disk that the test controls. */
async function openOnDisk(context: TestContext) {
  const disk = { freeBytes: Number.POSITIVE_INFINITY, failsWrites: false };
  const inbox: InboxTestOptions = {
    readFreeBytes: () => disk.freeBytes,
    async openDatabase(path, options) {
      const opened = await openDatabase(path, options);
      const fail = () => Promise.reject(new Error("IO error: No space left on device"));
      return { ...opened, write: (writes) => (disk.failsWrites ? fail() : opened.write(writes)) };
    },
  };
  const lab = await openLab(context, undefined, {
    isPaused: true,
    openStore: ({ store }, logger) => {
      if (store.kind !== "embedded") throw new Error(store.kind);
      return openEmbeddedStore({ directory: store.directory, clock, logger, inbox });
    },
  });
  return { lab, disk };
}

it("stops accepting before the disk is full, so that Begin and deliveries keep working", async (context) => {
  const { lab, disk } = await openOnDisk(context);
  await lab.accept(event("before"));
  disk.freeBytes = RESERVED_BYTES - 1;
  await eventually(async () => expect(await lab.status()).toMatchObject({ shortage: "disk" }));
  const full = await lab.post(event("during"));
  expect([full.status, full.headers.get("retry-after")]).toEqual([503, "30"]);
  expect(JSON.parse(full.text)).toMatchObject({
    type: expect.stringMatching(/webhooks\.md#webhook-inbox-full$/),
    detail: "The store has less than 256MiB of free disk space. Free space or enlarge the volume.",
  });
  expect(lab.messages()).toContain("rejected a webhook because the inbox is full");
  expect(await lab.deps.store.begin(lab.address("other"), beginCommand())).toMatchObject({ kind: "started" });
  await lab.dispatch();
  await lab.settled();
  expect(lab.upstream.attempts()).toEqual(["before@1"]);
  disk.freeBytes = Number.POSITIVE_INFINITY;
  await eventually(() => lab.accept(event("during")));
  await lab.settled();
  expect(lab.upstream.attempts()).toEqual(["before@1", "during@1"]);
});

it("returns 503 and logs the cause if the disk fills up suddenly, and resumes afterwards", async (context) => {
  const { lab, disk } = await openOnDisk(context);
  await lab.accept(event("before"));
  disk.failsWrites = true;
  const response = await lab.post(event("during"));
  expect([response.status, JSON.parse(response.text).type]).toEqual([503, expect.stringMatching(/store-unavailable$/)]);
  expect(JSON.stringify(lab.logged)).toContain("No space left on device");
  disk.failsWrites = false;
  await eventually(() => lab.accept(event("during")));
  await lab.dispatch();
  await lab.settled();
  expect(lab.upstream.attempts().sort()).toEqual(["before@1", "during@1"]);
});
