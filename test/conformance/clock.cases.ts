import { describe, expect, it } from "vitest";
import { durationMs } from "../../src/base/units.ts";
import { DAY, freshNamespace, HOUR, LEASE, MINUTE, RETENTION, SECOND } from "../support/commands.ts";
import { reach } from "../support/situations.ts";
import { narrow, type Subject, subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

// Tokens come from the store's clock. An "ending" is any way in which an attempt ends so that its address can be
// started again. Forget leaves a "fence": a marker that rejects the deleted record's tokens for a limited time.

/** Tokens always increase, and a wrong clock alone breaks no guarantee. */
export function clockCases(on: () => Harness): void {
  describe("the fencing tokens of an address", () => tokens(on));
  describe("a store whose clock is set back", () => clockBackCases(on));
  describe("a store whose clock jumps forward", () => clockForwardCases(on));
}

/** Runs `act` with the clock set back by `ms`, and sets it forward again by as much. */
async function setBack(on: Harness, ms: number, act: () => Promise<void>): Promise<void> {
  await on.advance(-ms);
  try {
    await act();
  } finally {
    await on.advance(ms);
  }
}

async function tokenOf(subject: Subject): Promise<bigint> {
  return (await subject.start()).record.token;
}

/** Ways to end an attempt so that the address can be started again. */
const ENDINGS: Readonly<Record<string, (subject: Subject, token: bigint, on: Harness) => Promise<unknown>>> = {
  "a release": (subject, token) => subject.release(token),
  "a retryable failure": (subject, token) => subject.fail(token, { jitter: 0 }),
  "a lapse": (_subject, _token, on) => on.advance(LEASE),
  "a forget": (subject) => subject.forget(),
  "a Forget whose fence has expired": async (subject, _token, on) => {
    await subject.forget(MINUTE);
    await on.advance(MINUTE);
  },
  "a data loss": (subject) => subject.lose(),
  "an expiry": (_subject, _token, on) => on.advance(LEASE + RETENTION.unfinished),
  "a tombstone's expiry": async (subject, token, on) => {
    await subject.finish(token);
    await on.advance(RETENTION.tombstone);
  },
  "an operator's retry": async (subject, _token, on) => {
    await on.advance(LEASE);
    await subject.resolve({ resolution: "retry" });
  },
  "a Forget of a lost record that Complete restored": async (subject, token) => {
    await subject.lose();
    await subject.finish(token);
    await subject.forget();
  },
};
const ENDING_NAMES = Object.keys(ENDINGS);

function tokens(on: () => Harness): void {
  const end = async (how: string, subject: Subject, token: bigint) => ENDINGS[how]?.(subject, token, on());

  it("equal the store's time in microseconds if that is above the last token", async () => {
    const nowUs = BigInt(on().nowUs());
    expect(await tokenOf(subjectOf(on()))).toBe(nowUs);
  });

  it.each(ENDING_NAMES)("increase after %s, without any further passing of time", async (how) => {
    const subject = subjectOf(on());
    const first = await tokenOf(subject);
    await end(how, subject, first);
    const second = await tokenOf(subject);
    expect(second).toBeGreaterThan(first);
    await end(how, subject, second);
    expect(await tokenOf(subject)).toBeGreaterThan(second);
  });

  it.each(ENDING_NAMES)("increase after %s with the clock set back by a day", async (how) => {
    const subject = subjectOf(on());
    await on().advance(DAY);
    const first = await tokenOf(subject);
    await end(how, subject, first);
    await setBack(on(), DAY, async () => {
      // An ending that depends on time is undone while the clock is back, so the Begin may not start an attempt.
      const outcome = await subject.begin();
      if (outcome.kind === "started") expect(outcome.record.token).toBeGreaterThan(first);
      else expect(["in_progress", "replay"]).toContain(outcome.kind);
    });
    await on().advance(LEASE + RETENTION.unfinished);
    expect(await tokenOf(subject)).toBeGreaterThan(first);
  });

  it("increase through every kind of ending while the clock jumps", async () => {
    const subject = subjectOf(on(), { stream: freshNamespace() });
    const seen: bigint[] = [];
    const steps = [0, HOUR, -HOUR, 5, -5, 2 * DAY, -DAY, 1, -DAY, 0, 3 * DAY];
    for (const [n, how] of [...ENDING_NAMES, ...ENDING_NAMES].entries()) {
      const outcome = await subject.begin();
      if (outcome.kind === "started") {
        seen.push(outcome.record.token);
        await end(how, subject, outcome.record.token);
      }
      await on().advance(steps[n % steps.length] ?? 0);
    }
    await on().advance(5 * DAY); // ahead of every token again
    expect(seen.length).toBeGreaterThan(10);
    expect(seen).toEqual([...new Set(seen)].sort((a, b) => (a < b ? -1 : 1)));
  });
}

function clockBackCases(on: () => Harness): void {
  it("revives no lease that was taken over, and keeps the stale attempt fenced", async () => {
    const subject = await reach(on(), "with a lapsed lease");
    const second = await subject.start();
    await setBack(on(), HOUR, async () => {
      expect((await subject.renew(subject.token)).kind).toBe("fenced");
      expect((await subject.complete(subject.token)).kind).toBe("fenced");
      expect((await subject.begin()).kind).toBe("in_progress");
      expect(await subject.finish(second.record.token)).toMatchObject({ late: false });
    });
    expect(await subject.state()).toBe("succeeded");
  });

  it("keeps a live lease live without extending it", async () => {
    const subject = await reach(on(), "with a live lease", { attemptId: "mine" });
    await setBack(on(), HOUR, async () => {
      const outcome = narrow("in_progress", await subject.begin());
      expect(outcome.record.leaseUntil - outcome.now).toBe(LEASE);
      expect(await subject.start({ attemptId: "mine" })).toMatchObject({ resumed: true });
      expect(await subject.renew(subject.token)).toEqual({ kind: "renewed", leaseLeftMs: LEASE });
    });
    await on().advance(LEASE);
    expect(await subject.state()).toBe("unknown");
  });

  it("pauses only the leases that began before the change, so a new lease still lapses on time", async () => {
    const scope = { namespace: freshNamespace(), stream: "s" };
    const [earlier, other] = [subjectOf(on(), scope), subjectOf(on(), scope)];
    await earlier.start();
    await setBack(on(), HOUR, async () => {
      const first = await tokenOf(other);
      await on().advance(LEASE);
      const second = await other.start();
      expect(second).toMatchObject({ takeover: true });
      expect(second.record.token).toBeGreaterThan(first);
      expect((await earlier.begin()).kind).toBe("in_progress");
    });
  });

  it("does not shorten a backoff", async () => {
    const subject = await reach(on(), "with a live lease");
    await subject.fail(subject.token, { retryAfterMs: 10 * SECOND });
    await setBack(on(), HOUR, async () => {
      const outcome = narrow("backing_off", await subject.begin());
      expect(outcome.record.retryAt - outcome.now).toBe(10 * SECOND);
    });
    await on().advance(10 * SECOND);
    expect((await subject.begin()).kind).toBe("started");
  });

  it("never moves a record's timestamps backward", async () => {
    const subject = await reach(on(), "with a live lease");
    const before = await subject.read();
    await setBack(on(), HOUR, async () => {
      await subject.checkpoint(subject.token, { name: "sent" });
      await subject.fail(subject.token, { jitter: 0 });
      const second = await subject.start();
      const done = await subject.finish(second.record.token);
      expect(done.record).toMatchObject({ createdAt: before.createdAt, finishedAt: before.updatedAt });
      expect(done.record.updatedAt).toBeGreaterThanOrEqual(before.updatedAt);
      expect(done.record.expiresAt).toBe(before.updatedAt + RETENTION.tombstone);
    });
  });

  it("leaves finished and forgotten records as they are", async () => {
    const [done, forgotten] = [await reach(on(), "succeeded"), await reach(on(), "forgotten")];
    await setBack(on(), HOUR, async () => {
      expect((await done.begin()).kind).toBe("replay");
      expect((await done.complete(done.token)).kind).toBe("already_stored");
      expect((await forgotten.renew(forgotten.token)).kind).toBe("fenced");
      expect((await forgotten.complete(forgotten.token)).kind).toBe("fenced");
      expect(await tokenOf(forgotten)).toBeGreaterThan(forgotten.token);
    });
  });

  it("still accepts a Complete for a lost record although its token is now ahead of the clock", async () => {
    const subject = subjectOf(on());
    const token = await tokenOf(subject);
    await subject.lose();
    await setBack(on(), 2 * RETENTION.result, async () => {
      expect((await subject.complete(token + 1n)).kind).toBe("not_found");
      expect(await subject.finish(token)).toMatchObject({ restored: true });
      expect((await subject.begin()).kind).toBe("replay");
    });
  });

  it("still lists a record that was created before the change", async () => {
    const namespace = freshNamespace();
    const subject = subjectOf(on(), { namespace });
    await subject.start();
    await setBack(on(), HOUR, async () => {
      const query = { namespace, states: new Set(["in_progress"] as const), olderThan: durationMs(0) };
      const page = await on().store.list({ ...query, limit: 10, cursor: "" });
      expect(page.records.map(({ record }) => record.address)).toEqual([subject.at]);
    });
  });
}

function clockForwardCases(on: () => Harness): void {
  it("advances leases, backoffs and retentions by exactly the size of the jump", async () => {
    const [running, failing, done] = [
      await reach(on(), "with a live lease"),
      await reach(on(), "with a live lease"),
      await reach(on(), "succeeded"),
    ];
    await failing.fail(failing.token, { retryAfterMs: 2 * HOUR });
    await on().advance(HOUR);
    expect(await running.state()).toBe("unknown");
    expect((await failing.begin()).kind).toBe("backing_off");
    expect((await done.begin()).kind).toBe("replay");
    await on().advance(HOUR);
    expect((await failing.begin()).kind).toBe("started");
    expect(await running.renew(running.token)).toEqual({ kind: "renewed", leaseLeftMs: 0 });
    expect(await running.renew(running.token, { leaseTotalMs: DAY })).toEqual({ kind: "renewed", leaseLeftMs: LEASE });
  });
}
