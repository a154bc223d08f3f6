import { describe, expect, it } from "vitest";
import type { OrderingMode } from "../../src/domain/stream.ts";
import { LEASE, MINUTE, SECOND } from "../support/commands.ts";
import { streamOf } from "../support/ordered.ts";
import type { Harness } from "./harness.ts";

/** Attempts that end after their lease has lapsed, when the stream may have moved on. */
export function orderingLateCases(on: () => Harness): void {
  describe.each(["monotonic", "last_write_wins"] as const)("in a %s stream,", (mode) => {
    describe("an event that a newer one has overtaken", () => overtaken(on, mode));
    describe("a late success leaves the position alone", () => superseded(on, mode));
  });
  describe("a late success in a strict stream", () => strict(on));
  describe("a reservation", () => reservations(on));
}

/** A stream at 4, whose event 6 has lapsed. In a strict stream, that event is 5. */
async function lapsed(harness: Harness, mode: OrderingMode) {
  const stream = streamOf(harness, mode);
  await stream.reset(undefined, 4n);
  const late = stream.effect(mode === "strict_next" ? 5n : 6n);
  const { token } = (await late.start()).record;
  await harness.advance(LEASE);
  return { stream, late, token };
}

type Lapsed = Awaited<ReturnType<typeof lapsed>>;

function overtaken(on: () => Harness, mode: OrderingMode): void {
  it.each<[string, bigint, (one: Lapsed) => Promise<unknown>]>([
    ["succeeds", 6n, ({ late, token }) => late.complete(token)],
    ["is resolved as succeeded", 6n, ({ late }) => late.resolve({ resolution: "succeeded" })],
    ["fails", 4n, ({ late, token }) => late.complete(token, { kind: "failed" })],
    ["fails as retryable", 4n, ({ late, token }) => late.fail(token)],
    ["is resolved as failed", 4n, ({ late }) => late.resolve({ resolution: "failed" })],
    ["is resolved for a retry", 4n, ({ late }) => late.resolve({ resolution: "retry" })],
    ["is released", 4n, ({ late, token }) => late.release(token)],
    ["is dead-lettered", 4n, ({ late }) => late.begin({ maxAttempts: 1 })],
    ["is forgotten", 4n, ({ late }) => late.forget()],
  ])("and that %s leaves the stream at %s", async (_, last, end) => {
    const one = await lapsed(on(), mode);
    const newer = one.stream.effect(7n);
    const { token } = (await newer.start()).record;
    await end(one);
    expect(await one.stream.read()).toMatchObject({ last, reservation: { sequence: 7n, revoked: false } });
    await newer.release(token);
    expect(await one.stream.effect(5n).begin()).toMatchObject({ kind: last === 6n ? "stale" : "started" });
  });

  it("can be retried if both have failed", async () => {
    const { stream, late, token } = await lapsed(on(), mode);
    const newer = stream.effect(7n);
    const running = await newer.start();
    await late.fail(token);
    await newer.fail(running.record.token);
    await on().advance(MINUTE);
    expect(await late.begin()).toMatchObject({ kind: "started" });
  });
}

function superseded(on: () => Harness, mode: OrderingMode): void {
  const after = (title: string, last: bigint, prepare: (stream: Lapsed["stream"]) => Promise<unknown>) =>
    it(title, async () => {
      const { stream, late, token } = await lapsed(on(), mode);
      await prepare(stream);
      expect(await late.complete(token)).toMatchObject({ kind: "superseded" });
      expect(await stream.last()).toBe(last);
    });

  after("if a newer event is committed", 7n, (stream) => stream.commit(7n));
  after("if a newer event is committed and another one runs", 7n, async (stream) => {
    await stream.commit(7n);
    await stream.effect(8n).start();
  });
  after("if the newer event belongs to a higher epoch", 0n, (stream) => stream.effect(7n, { epoch: 1n }).start());
  after("if a higher epoch has no running event", 1n, (stream) => stream.commit(1n, { epoch: 1n }));
  after("if a Reset has revoked the newer event's reservation", 2n, async (stream) => {
    await stream.effect(7n).start();
    await stream.reset(4n, 2n);
  });
  for (const [state, ms] of [
    ["runs", 0],
    ["has lapsed", LEASE],
  ] as const) {
    after(`if an older event ${state} after a Reset`, 2n, async (stream) => {
      await stream.reset(4n, 2n);
      await stream.effect(3n).start();
      await on().advance(ms);
    });
  }
}

function strict(on: () => Harness): void {
  it("is not committed while an event in another mode has the reservation", async () => {
    const { stream, late, token } = await lapsed(on(), "strict_next");
    await stream.effect(7n, { mode: "monotonic" }).start();
    expect(await late.complete(token)).toMatchObject({ kind: "superseded" });
    expect(await stream.last()).toBe(4n);
  });

  it("is committed if it is still next after a Reset that came when its lease had ended", async () => {
    const { stream, late, token } = await lapsed(on(), "strict_next");
    await stream.reset(4n, 4n);
    expect(await late.complete(token)).toMatchObject({ kind: "stored" });
    expect(await stream.last()).toBe(5n);
  });

  it("recreates a lost stream in its own epoch", async () => {
    const stream = streamOf(on(), "strict_next");
    const first = stream.effect(1n, { epoch: 3n });
    const { token } = (await first.start()).record;
    await on().advance(LEASE);
    await stream.lose();
    await first.finish(token);
    expect(await stream.read()).toMatchObject({ epoch: 3n, last: 1n });
  });
}

function reservations(on: () => Harness): void {
  it("is still reported after its lease has ended, unless it was revoked", async () => {
    const { stream } = await lapsed(on(), "monotonic");
    expect(await stream.read()).toMatchObject({ reservation: { sequence: 6n, revoked: false, leaseLeftMs: 0 } });
    await stream.effect(7n).start();
    await stream.reset(4n, 4n);
    await on().advance(LEASE - 1);
    expect(await stream.read()).toMatchObject({ reservation: { sequence: 7n, revoked: true, leaseLeftMs: 1 } });
    await on().advance(1);
    expect(await stream.read()).toMatchObject({ reservation: undefined });
  });

  it("that has lapsed is never overtaken by a strict event", async () => {
    const stream = streamOf(on(), "exact");
    await stream.effect(0n).start();
    await on().advance(LEASE);
    expect(await stream.effect(1n, { mode: "strict_next" }).begin()).toMatchObject({ kind: "stream_busy" });
  });

  it("of a second attempt keeps the stream busy when the first attempt's restored result is replayed", async () => {
    const { stream, late, token } = await lapsed(on(), "strict_next");
    await late.start();
    await late.lose();
    await late.finish(token);
    expect(await late.begin()).toMatchObject({ kind: "replay" });
    expect(await stream.effect(6n).begin()).toMatchObject({ kind: "stream_busy", leaseLeftMs: LEASE });
  });

  it.each(["renew", "checkpoint"] as const)("gets a full lease from %s after the clock was set back", async (call) => {
    const { stream, late, token } = await lapsed(on(), "monotonic");
    const newer = stream.effect(7n);
    const running = await newer.start();
    await on().advance(SECOND);
    await late.complete(token);
    await on().advance(-SECOND);
    await newer[call](running.record.token);
    await on().advance(SECOND);
    expect(await stream.read()).toMatchObject({ reservation: { leaseLeftMs: LEASE } });
  });
}
