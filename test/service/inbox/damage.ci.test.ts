/** The operator calls on data that no dispatcher touches: corrupt events, and the largest possible page. */
import { describe, expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { CHUNK_BYTES, type EventDetails } from "../../../src/domain/inbox/event.ts";
import { ownAddress } from "../../../src/domain/inbox/records.ts";
import { onceward } from "../../cli/process.ts";
import { openEmbeddedInbox, openRedisInbox } from "../../support/inbox-harness.ts";
import { serveStore } from "../../support/sidecar.ts";
import { keys, POLL } from "./lab.ts";

const QUEUE = { namespace: "default", source: "orders", target: "a" };
const LIMITS = { backlogBytes: 1e9, backlogEntries: 1e4, keepMs: 1e9, keepBytes: 1e9, bodyBytesMax: 1e7 };
const STORES = [
  { name: "the embedded store", open: () => openEmbeddedInbox() },
  { name: "Redis", open: () => openRedisInbox() },
];

for (const { name, open } of STORES) {
  async function setUp() {
    const harness = await open();
    const served = await serveStore(harness.store);
    const client = openOnceward({ address: served.address, timeoutMs: POLL.timeout });
    onTestFinished(async () => {
      client.close();
      await served.stop();
      await harness.close();
    });
    const add = async (details: EventDetails, body = Buffer.from("body")) => {
      const { id: eventId, streamId = "" } = locationOf(ownAddress({ ...QUEUE, target: "upstream" }, details));
      const request = { method: "POST", query: "", headers: [] };
      const event = { eventId, streamId, sequence: 0n, details, digest: "", request, body };
      await harness.inbox.add(QUEUE, event, { targets: [QUEUE.target], limits: LIMITS });
      return (await harness.inbox.head(QUEUE, eventId)) ?? expect.unreachable();
    };
    return { harness, client, add, address: served.address };
  }

  describe(`InboxService on ${name}`, () => {
    it("reports a corrupt later chunk instead of returning the body", async () => {
      const { harness, client, add, address } = await setUp();
      await harness.overwrite(QUEUE, await add({ key: "k" }, Buffer.alloc(CHUNK_BYTES + 4)), 1, Buffer.from("oops"));
      const { event, body } = await client.call("InboxService/GetEvent", { source: "orders", key: "k" });
      expect([event?.key, body, event?.payloadError]).toEqual(["k", "", expect.stringContaining("checksum")]);
      const shown = await onceward(["inbox", "show", "orders", "k", "--body", "--address", address]);
      expect(shown).toMatchObject({ code: 1, stdout: "", stderr: expect.stringContaining("is corrupt") });
    });

    it("lists and discards an entry whose event is corrupt", async () => {
      const { harness, client, add } = await setUp();
      await harness.overwrite(QUEUE, await add({ key: "broken" }), "head", Buffer.from("oops"));
      await add({ key: "intact" });
      expect((await client.call("InboxService/ListDeliveries", QUEUE)).deliveries).toMatchObject([
        { key: "", lastError: expect.stringContaining("corrupt") },
        { key: "intact", lastError: "" },
      ]);
      const discard = { ...QUEUE, state: "WAITING" } as const;
      expect((await client.call("InboxService/Discard", { ...discard, key: "intact", dryRun: true })).count).toBe(1);
      expect((await client.call("InboxService/Discard", discard)).count).toBe(2);
      expect((await client.call("InboxService/ListQueues", {})).queues).toEqual([]);
    });

    it("fits 1000 deliveries with the longest texts into one response", async () => {
      const { client, add } = await setUp();
      const fail = async (key: string) => {
        const details = { key: key.padEnd(512, "k"), stream: key.padEnd(240, "s"), subscription: "u".repeat(2000) };
        await add(details);
        const address = ownAddress(QUEUE, details);
        const begun = await client.begin(address);
        if (begun.kind !== "started") return expect.unreachable();
        return client.complete(address, { token: begun.attempt.token, kind: "retryable", error: "e".repeat(4096) });
      };
      await Promise.all(keys(1000).map(fail));
      const { deliveries } = await client.call("InboxService/ListDeliveries", { ...QUEUE, pageSize: 1000 });
      expect(deliveries.map(({ lastError }) => lastError.length)).toEqual(Array(1000).fill(1024));
    });
  });
}
