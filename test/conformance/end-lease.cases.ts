import { describe, expect, it } from "vitest";
import { LEASE } from "../support/commands.ts";
import { streamOf } from "../support/ordered.ts";
import { reach } from "../support/situations.ts";
import type { Harness } from "./harness.ts";

const END_LEASE = { endLease: true, leaseMs: 100 };

/** Renew with `end_lease`: the effect has stopped, and its outcome is unknown. */
export function endLeaseCases(on: () => Harness): void {
  async function withEndedLease() {
    const subject = await reach(on(), "with a live lease");
    expect(await subject.renew(subject.token, END_LEASE)).toEqual({ kind: "renewed", leaseLeftMs: 0 });
    return subject;
  }

  describe("a Renew with end_lease, which makes the lease lapse immediately,", () => {
    it("lets the next Begin take over without waiting, with maybe_executed set", async () => {
      const record = { attempts: 2, maybeExecuted: true };
      expect(await (await withEndedLease()).begin()).toMatchObject({ kind: "started", takeover: true, record });
    });

    it("makes the next Begin return unresolved if that Begin has the lapse policy HOLD", async () => {
      expect(await (await withEndedLease()).begin({ lapsePolicy: "hold" })).toMatchObject({ kind: "unresolved" });
    });

    it("does not prevent a late Complete of the attempt from being stored", async () => {
      const subject = await withEndedLease();
      expect(await subject.complete(subject.token)).toMatchObject({ kind: "stored" });
      expect(await subject.begin()).toMatchObject({ kind: "replay" });
    });

    it("is rejected, and changes nothing, if it arrives after a later attempt has begun", async () => {
      const subject = await withEndedLease();
      await subject.begin();
      expect(await subject.renew(subject.token, END_LEASE)).toEqual({ kind: "fenced" });
      expect(await subject.begin()).toMatchObject({ kind: "in_progress" });
    });

    it("keeps the stream reserved for a retry of the same event, so a later event must wait", async () => {
      const stream = streamOf(on(), "monotonic");
      const first = stream.effect(1n);
      await first.renew((await first.start()).record.token, END_LEASE);
      expect(await stream.effect(2n).begin()).toMatchObject({ kind: "stream_busy", leaseLeftMs: LEASE });
      expect(await first.begin()).toMatchObject({ kind: "started", takeover: true });
    });
  });
}
