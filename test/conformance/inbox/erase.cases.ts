import { describe, expect, it } from "vitest";
import { CHUNK_BYTES, EVENT_OVERHEAD_BYTES, isErased } from "../../../src/domain/inbox/event.ts";
import type { SetUp } from "../../support/inbox-harness.ts";

// An event's payload is stored in chunks. The event has one "entry" for each target that it must still be delivered to.
// A dead entry is a dead letter. Trimming deletes delivered events whose retention has ended.

export function eraseCases(setUp: SetUp): void {
  describe("erasing an event's payload", () => {
    it("deletes all chunks of a delivered event, whose id still counts as a duplicate until a trim", async () => {
      const { queue, inbox, chunkCount } = setUp();
      const before = await chunkCount();
      const options = { body: Buffer.alloc(3 * CHUNK_BYTES), digest: "one" };
      await queue.add("a", options);
      await queue.drain();
      for (const _ of ["first", "again"]) expect(await inbox.erase(queue, queue.eventId("a"))).toBe("erased");
      expect(isErased(await queue.head("a"))).toBe(true);
      await expect(queue.body("a")).rejects.toThrow("was erased");
      expect(await queue.add("a", { ...options, targets: ["main", "new"] })).toBe("duplicate");
      expect(await queue.add("a", { digest: "two" })).toBe("mismatch");
      expect(await queue.replay("a", "run")).toBe("missing");
      expect(await chunkCount()).toBe(before);
      expect(await queue.status()).toMatchObject({ keptBytes: EVENT_OVERHEAD_BYTES, backlogEntries: 0 });
      expect((await queue.trim({ keepMs: 0 })).deleted).toBe(1);
      expect(await inbox.erase(queue, queue.eventId("a"))).toBe("missing");
    });

    it("changes nothing while the event has a waiting or dead entry for any target", async () => {
      const { queue, inbox } = setUp();
      await queue.add("a", { targets: ["main", "other"] });
      await queue.with({ target: "other" }).drain();
      await queue.claim();
      expect(await inbox.erase(queue, queue.eventId("a"))).toBe("open");
      await queue.report("dead", "a");
      expect(await inbox.erase(queue, queue.eventId("a"))).toBe("open");
      expect(String(await queue.body("a"))).toBe("a");
    });

    it("never leaves an entry without its payload when it races with a replay", async () => {
      const { queue, inbox } = setUp();
      await queue.add("a");
      await queue.drain();
      const outcomes = await Promise.all([inbox.erase(queue, queue.eventId("a")), queue.replay("a")]);
      expect(["erased,missing", "open,added"]).toContain(outcomes.join());
    });
  });
}
