/** The client for unit tests, compared with the shared scenarios and with a sidecar. */
import * as fc from "fast-check";
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { play } from "../../../clients/conformance/src/play.ts";
import { KINDS, readScenarios, type Step } from "../../../clients/conformance/src/scenario.ts";
import { openOnceward as openReal } from "../../../clients/typescript/src/client.ts";
import { idempotencyKey } from "../../../clients/typescript/src/fetch.ts";
import type { Address, Onceward } from "../../../clients/typescript/src/index.ts";
import {
  advanceTime,
  crashAfterEffect,
  enqueued,
  openOnceward,
  resetOnceward,
} from "../../../clients/typescript/src/testing.ts";
import { openWire } from "../../support/wire.ts";
import { drive } from "./driver.ts";

describe("a client that outlives a test", () => {
  const client = openOnceward();
  beforeEach(resetOnceward);

  it.each(["first", "second"])("has no records in the %s test", async (name) => {
    const charge = vi.fn(async () => name);
    const results = await Promise.all([client.once("charge", "k", charge), client.once("charge", "k", charge)]);
    expect([results, charge.mock.calls.length]).toEqual([[name, name], 1]);
    expect(await openOnceward().once("charge", "k", () => "another client")).toBe("another client");
  });
});

it("forgets events and planned crashes at a reset", async () => {
  const client = openOnceward({ namespace: "shop" });
  const crash = crashAfterEffect();
  await client.enqueue("orders", "k", "first");
  resetOnceward();
  await client.once("charge", "k", () => client.enqueue("orders", "k", Uint8Array.of(255)));
  expect(crash.happened).toBe(false);
  expect(enqueued()).toMatchObject([
    { namespace: "shop", contentType: "application/octet-stream", body: Buffer.of(255) },
  ]);
});

it("loses the outcome of an effect that started later and still runs at the crash", async () => {
  resetOnceward();
  const client = openOnceward();
  const [charge, mail] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const [charging, mailing] = [vi.fn(() => charge.promise), vi.fn(() => mail.promise)];
  crashAfterEffect("charge");
  const first = client.once("charge", "k", charging);
  await expect.poll(() => charging).toHaveBeenCalled();
  const later = client.once("mail", "k", mailing);
  await expect.poll(() => mailing).toHaveBeenCalled();
  charge.resolve();
  await expect(first).rejects.toMatchObject({ name: "NotStored" });
  mail.resolve();
  await expect(later).rejects.toMatchObject({ name: "NotStored" });
  await expect(client.once("mail", "k", mailing)).rejects.toMatchObject({ outcome: "unresolved" });
});

it("crashes under fake timers, which expire no record", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const client = openOnceward();
  crashAfterEffect();
  await expect(client.once("charge", "k", () => 1)).rejects.toMatchObject({ name: "NotStored", outcome: "noAnswer" });
  vi.advanceTimersByTime(100 * 86_400_000);
  await expect(client.once("charge", "k", () => 2)).rejects.toMatchObject({ outcome: "unresolved" });
});

it.each([[["Date" as const]], [undefined]])("runs the retry of a 429 when the timers %j are faked", async (toFake) => {
  vi.useFakeTimers(toFake && { toFake });
  onTestFinished(() => void vi.useRealTimers());
  const handler = vi.fn(() => new Response(null, { status: 429 }));
  const guarded = idempotencyKey(openOnceward(), () => "alice", { retryOn: [429] })(handler);
  const post = () => guarded(new Request("http://127.0.0.1/", { method: "POST", headers: { "Idempotency-Key": "k" } }));
  expect([(await post()).status, (await post()).status, handler.mock.calls.length]).toEqual([429, 429, 2]);
});

it.each([
  [{ happened: true, result: 1 } as const, 1],
  [{ happened: false } as const, 2],
])("follows the report %j of ask under fake timers", async (fate, result) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const client = openOnceward();
  crashAfterEffect();
  await expect(client.once("charge", "k", () => 1)).rejects.toMatchObject({ name: "NotStored" });
  expect(await client.once("charge", "k", () => 2, { ask: () => fate })).toBe(result);
});

it.each([1, -2000])("retries an effect that failed under a fake clock %i days ahead", async (days) => {
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + days * 86_400_000 });
  onTestFinished(() => void vi.useRealTimers());
  const client = openOnceward();
  const charge = (effect: () => unknown) => client.once("charge", "k", effect, { repeatable: true, waitMs: 0 });
  await expect(charge(() => Promise.reject(new Error("timeout")))).rejects.toThrow("timeout");
  vi.useRealTimers();
  expect(await charge(() => 1)).toBe(1);
});

it.each([-1, Number.NaN, Number.POSITIVE_INFINITY])("does not advance the time by %d", (ms) => {
  expect(() => advanceTime(ms)).toThrow("0 or more milliseconds");
});

it("exports everything that the package does, so it can be its mock", async () => {
  const names = async (name: string) => Object.keys(await import(`../../../clients/typescript/src/${name}.ts`)).sort();
  const own = ["advanceTime", "crashAfterEffect", "enqueued", "resetOnceward"];
  expect(await names("testing")).toEqual([...(await names("index")), ...own].sort());
});

it("rejects what the real client rejects, and what needs a sidecar", async () => {
  const client = openOnceward();
  await expect(client.once("charge", "", () => 1)).rejects.toMatchObject({ outcome: "refused" });
  const ordering = { mode: "strictNext", sequence: 1n } as const;
  await expect(client.once("charge", "k", () => 1, { stream: "s", ordering })).rejects.toThrow("use a sidecar");
  await expect(client.call("AdminService/GetStats", {})).rejects.toThrow("use a sidecar");
});

/** Whether a sidecar with an empty store could respond so. */
function isOrdinary({ answer }: Step): boolean {
  const { outcome, attempt, result_omitted: isOmitted } = Object(answer);
  if (outcome === "STARTED") return !attempt.unguarded && !attempt.takeover && attempt.fencing_token > 0n;
  return ["STORED", "SAVED", "RENEWED"].includes(outcome) && !isOmitted;
}

const applicable = readScenarios(KINDS).filter(
  ({ sidecar, calls }) => sidecar.every(isOrdinary) && !calls.some(({ handle }) => handle?.stream),
);
it.each(applicable)("passes the scenario: $name", async (scenario) => {
  expect(await play({ ...scenario, sidecar: [] }, (_, calls) => drive(openOnceward(), calls))).toEqual([]);
});

const wire = await openWire();
const real = openReal({ address: wire.address, timeoutMs: 60_000 });
afterAll(async () => {
  real.close();
  await wire.stop();
  await wire.close();
});

const operation = fc.record({
  name: fc.constantFrom(
    "begin",
    "begin",
    "succeeded",
    "failed",
    "retryable",
    "renew",
    "end",
    "save",
    "cause",
    "resume",
    "release",
    "wait",
  ),
  variant: fc.constantFrom("a", "b"),
  fingerprint: fc.constantFrom(undefined, { payload: "1" }, { payload: "1" }, { payload: "2" }),
  lapsePolicy: fc.constantFrom("hold", "takeOver", "takeOver"),
  maxAttempts: fc.constantFrom(0, 0, 0, 2),
  retryWindowMs: fc.constantFrom(0, 0, 15_000),
  /** 0 is the newest token. */
  age: fc.constantFrom(0, 0, 0, 1),
});
type Operation = typeof operation extends fc.Arbitrary<infer Value> ? Value : never;

async function apply(client: Onceward, address: Address, tokens: bigint[], step: Operation): Promise<object> {
  const { name, variant, fingerprint, lapsePolicy, maxAttempts, retryWindowMs } = step;
  const token = tokens[step.age];
  if (name === "begin") {
    const outcome = await client.begin(address, {
      attemptId: variant,
      fingerprint,
      lapsePolicy,
      maxAttempts,
      retryWindowMs,
    });
    if (outcome.kind !== "started") return outcome;
    const { token: started, number, takeover, resumed, maybeExecuted, checkpoint } = outcome.attempt;
    if (!resumed) tokens.unshift(started);
    return { kind: "started", attempt: [number, takeover, resumed, maybeExecuted, checkpoint?.name] };
  }
  if (name === "resume") return client.begin(address, { attemptId: variant, resumeOnly: true });
  if (token === undefined || name === "wait") return client.get(address);
  if (name === "release") return client.release(address, { token });
  if (name === "save") return client.checkpoint(address, { token, name: variant, step: variant === "a" ? 1n : 2n });
  if (name === "cause") return client.checkpoint(address, { token, name: "onceward:cause TypeError", leaseMs: 100 });
  if (name === "renew" || name === "end") return client.renew(address, { token, endLease: name === "end" });
  if (name === "retryable") return client.complete(address, { kind: name, token, retryAfterMs: 10_000 });
  return client.complete(address, { kind: name, token, result: { body: variant } });
}

it("responds to any sequence of calls as a sidecar does", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  let keys = 0;
  const property = fc.property(fc.array(operation, { minLength: 12, maxLength: 24 }), async (steps) => {
    const address = { operation: "charge", key: `key-${++keys}` };
    const sides = [openOnceward(), real].map((client) => ({ client, tokens: [] }));
    for (const step of steps) {
      if (step.name === "wait") {
        if (step.variant === "a") vi.setSystemTime(Date.now() + 20_000);
        else advanceTime(20_000);
        await wire.advance(20_000);
      }
      const [fake, expected] = await Promise.all(
        sides.map(async ({ client, tokens }) => {
          const { kind, attempt, late, resultDiffers, ownAttempt } = Object(await apply(client, address, tokens, step));
          const { state, attempts, result, maybeExecuted } = Object(await client.get(address)).record ?? {};
          const body = result?.body.toString();
          return { kind, attempt, late, resultDiffers, ownAttempt, state, attempts, maybeExecuted, body };
        }),
      );
      expect(fake).toEqual(expected);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 60, endOnFailure: true });
});
