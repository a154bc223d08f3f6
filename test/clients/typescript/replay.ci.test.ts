import { randomUUID } from "node:crypto";
import { DatabaseSync } from "node:sqlite";
import * as fc from "fast-check";
import { defer, of } from "rxjs";
import { afterAll, beforeEach, expect, it, vi } from "vitest";
import { type OnceAttempt, type OnceOptions, SCHEMA } from "../../../clients/typescript/src/index.ts";
import { openLab } from "./lab.ts";

const lab = await openLab();
afterAll(() => lab.stop());
const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
const database = new DatabaseSync(":memory:");
database.exec(SCHEMA);

let operation: string;
function reset(): void {
  operation = randomUUID();
  warn.mockClear();
}
beforeEach(reset);
const once = (effect: (attempt: OnceAttempt) => unknown, options?: OnceOptions, key = "key") =>
  lab.client.once(operation, key, effect, { waitMs: 0, ...options });
const never = () => expect.unreachable();
const fail = () => Promise.reject(new Error("injected"));

class Sealed {
  readonly #cents: number;
  constructor(cents: number) {
    this.#cents = cents;
  }
  read(): number {
    return this.#cents;
  }
}

class Money extends Sealed {
  get euros(): number {
    return this.read() / 100;
  }
}

it("replays the first result for any value, and warns exactly when content is dropped", async () => {
  const kept = fc.oneof(fc.jsonValue(), fc.bigInt(), fc.date({ noInvalidDate: true }), fc.string({ unit: "binary" }));
  const dropped = fc.constantFrom<unknown>(
    new Map([[1, 2]]),
    new Set([1]),
    new Money(5),
    new Response("x"),
    Number.NaN,
  );
  const property = fc.property(fc.array(kept), fc.option(dropped), async (values, lost) => {
    reset();
    const effect = () => ({ values, lines: [{ lost }] });
    const first = await once(effect);
    expect(await once(never)).toEqual(first);
    const crash = async ({ inTx }: OnceAttempt) => Promise.resolve(inTx(database, effect)).then(fail);
    await expect(once(crash, { repeatable: true }, "row")).rejects.toThrow("injected");
    expect(await once(({ inTx }) => inTx(database, never), { repeatable: true }, "row")).toEqual(first);
    expect(warn.mock.calls).toEqual(
      lost === null ? [] : [[expect.stringContaining("$.lines[0].lost"), "ReplayDiffers"]],
    );
  });
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

it("stores a bigint as a decimal string", async () => {
  const stored = { id: "9007199254740993" };
  expect([await once(() => ({ id: 9007199254740993n })), await once(never)]).toEqual([stored, stored]);
});

it("restores a Date with a codec, from the row too", async () => {
  const codec = { stringify: (at: Date) => String(at.getTime()), parse: (text: string) => new Date(Number(text)) };
  const options = { codec, repeatable: true };
  const effect = async ({ inTx }: OnceAttempt) => inTx(database, () => new Date(7));
  await expect(once((attempt) => effect(attempt).then(fail), options)).rejects.toThrow("injected");
  expect([await once(effect, options), await once(never, options)]).toEqual([new Date(7), new Date(7)]);
});

it("subscribes to an Observable and takes its last value", async () => {
  const charge = vi.fn(() => of("pending", "paid"));
  expect(await once(async () => defer(charge))).toBe("paid");
  expect(await once(({ inTx }) => inTx(database, () => defer(charge)), {}, "inTx")).toBe("paid");
  await lab.client.handle(operation, "message", () => defer(charge));
  expect(charge).toHaveBeenCalledTimes(3);
  await expect(once(() => defer(fail), {}, "error")).rejects.toThrow("injected");
});

it("includes getters in the fingerprint of an instance without own fields", async () => {
  const paying = (cents: number) => ({ fingerprint: { amount: new Money(cents) } });
  expect([await once(() => 5, paying(5)), await once(never, paying(5))]).toEqual([5, 5]);
  await expect(once(never, paying(9))).rejects.toMatchObject({ outcome: "mismatch" });
});

it("warns about a fingerprint that it cannot read, and fails the replay", async () => {
  expect(await once(() => 5, { fingerprint: { amount: new Sealed(5) } })).toBe(5);
  const message = expect.stringContaining("$.amount");
  expect(warn.mock.calls).toEqual([[message, "ReplayDiffers"]]);
  const replay = once(never, { fingerprint: { amount: new Sealed(9) } });
  await expect(replay).rejects.toMatchObject({ outcome: "resultGone", message });
});

it("accepts an integer key from JavaScript", async () => {
  expect([await once(() => 1, {}, 17 as never), await once(never, {}, "17")]).toEqual([1, 1]);
});

it("keeps the lease after ambiguousFromHere, since a request may still be in flight", async () => {
  const effect = (attempt: OnceAttempt) => Promise.resolve(attempt.ambiguousFromHere()).then(fail);
  await expect(once(effect, { repeatable: true })).rejects.toThrow("injected");
  await expect(once(never, { repeatable: true })).rejects.toMatchObject({ outcome: "inProgress" });
});
