/** What is specific to `tryOnce` in TypeScript, with the test client. cases.yaml has the statuses. */
import { beforeEach, describe, expect, expectTypeOf, it, onTestFinished, vi } from "vitest";
import type { Tried } from "../../../clients/typescript/src/index.ts";
import {
  advanceTime,
  crashAfterEffect,
  Fatal,
  keyOf,
  NotRun,
  NotStored,
  openOnceward,
  Retryable,
  resetOnceward,
  tryOnce,
} from "../../../clients/typescript/src/testing.ts";
import { HOUR } from "../../support/commands.ts";

const client = openOnceward();
const KEY = keyOf("u-7", 2000);
beforeEach(resetOnceward);

const failWith = (error: unknown) => () => Promise.reject(error);
const statusOf = async (effect: () => unknown) =>
  (await tryOnce(client, "order", KEY, effect, { repeatable: true })).status;

describe("tryOnce with the test client", () => {
  it("runs an effect once, and replays its result", async () => {
    const refund = vi.fn(() => "re_1");
    const done = { status: "done", outcome: "done", result: "re_1" };
    expect(await tryOnce(client, "refund", KEY, refund)).toEqual({ ...done, replayed: false });
    expect(await tryOnce(client, "refund", KEY, refund)).toEqual({ ...done, replayed: true });
    expect(refund).toHaveBeenCalledOnce();
  });

  it("is done after a crash, and the next call needs a review", async () => {
    const refund = vi.fn(() => "re_1");
    crashAfterEffect();
    expect(await tryOnce(client, "refund", KEY, refund)).toMatchObject({ status: "done", outcome: "noAnswer" });
    expect(await tryOnce(client, "refund", KEY, refund)).toMatchObject({ status: "review", outcome: "unresolved" });
    expect(refund).toHaveBeenCalledOnce();
  });

  it("decides each call on its own when effects share one Fatal", async () => {
    const declined = new Fatal("declined");
    const decline = () => Promise.reject(declined);
    crashAfterEffect();
    expect(await tryOnce(client, "refund", "lost", decline)).toMatchObject({ status: "later" });
    expect(await tryOnce(client, "refund", KEY, decline)).toMatchObject({ status: "failed", error: declined });
  });

  it("needs a review if an inner call of run is held", async () => {
    const charge = vi.fn(() => Promise.reject(new Error("the response was lost")));
    const effect = () => client.run({ operation: "charge", key: KEY }, {}, charge);
    expect(await tryOnce(client, "order", KEY, effect, { repeatable: true })).toMatchObject({ status: "later" });
    advanceTime(HOUR);
    expect(await tryOnce(client, "order", KEY, effect, { repeatable: true })).toMatchObject({ status: "review" });
    expect(charge).toHaveBeenCalledOnce();
  });

  it("forgets an inner call's error once that call has succeeded", async () => {
    const tried = await tryOnce(client, "order", KEY, async () => {
      await client.begin({ operation: "charge", key: "held" }, { leaseMs: 1000 });
      advanceTime(1000);
      await expect(client.once("charge", "held", () => 1)).rejects.toThrow(NotRun);
      await client.once("charge", "held", () => 1, { ask: () => ({ happened: true, result: 1 }) });
      throw new Retryable("busy");
    });
    expect(tried).toMatchObject({ status: "later", outcome: "retryable" });
  });

  it("needs a review if the cause of a Retryable is a group with an inner call's Fatal", async () => {
    const pay = () => client.once("pay", KEY, () => Promise.reject(new Fatal("declined")));
    const order = () => Promise.any([pay()]).catch((cause) => Promise.reject(new Retryable("failed", { cause })));
    expect(await tryOnce(client, "order", KEY, order)).toMatchObject({ status: "review" });
  });

  it("is not done if only an inner call has returned, without storing its result", async () => {
    const effect = () => {
      crashAfterEffect();
      return client.once("charge", KEY, () => 1);
    };
    expect(await statusOf(effect)).toBe("later");
  });

  it.each([
    ["a fenced call", new NotStored("fenced", { result: 1 }), "review"],
    ["an unconfirmed call", new NotStored("noAnswer", { result: 1 }), "later"],
    ["the effect's own Fatal", new Fatal("declined"), "later"],
  ])("decides by the cause of a Retryable: %s", async (_, cause, status) => {
    expect(await statusOf(failWith(new Retryable("busy", { cause })))).toBe(status);
  });

  it("ends a cycle of causes", async () => {
    const error = new Error("lost");
    expect(await statusOf(failWith(Object.assign(error, { cause: error })))).toBe("later");
  });

  it("needs a review if a caught Fatal is followed by another inner call's Retryable", async () => {
    const effect = async () => {
      await expect(client.once("pay", KEY, failWith(new Fatal("declined")))).rejects.toThrow(Fatal);
      await client.once("mail", KEY, failWith(new Retryable("busy")));
    };
    expect(await statusOf(effect)).toBe("review");
  });

  it("needs a review if the effect has caught the error of a held inner run", async () => {
    await client.begin({ operation: "charge", key: KEY }, { leaseMs: 1000 });
    advanceTime(1000);
    const effect = async () => {
      await client.run({ operation: "charge", key: KEY }, {}, () => ({})).catch(failWith(new Retryable("busy")));
    };
    expect(await statusOf(effect)).toBe("review");
  });

  it("works with a mock of once that only calls the effect or rejects", async () => {
    const once = vi.fn().mockImplementation((_operation, _key, effect) => effect());
    expect(await tryOnce({ once }, "pay", KEY, failWith(new Fatal("declined")))).toMatchObject({ status: "failed" });
    once.mockRejectedValue(new TypeError("invalid"));
    await expect(tryOnce({ once }, "pay", KEY, () => 1)).rejects.toThrow("invalid");
  });

  it("warns once if it is nested, and still runs the effect", async () => {
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const mail = vi.fn();
    await tryOnce(client, "mail", "alone", mail);
    const effectEnded = Promise.withResolvers<void>();
    let task: Promise<unknown> | undefined;
    await client.once("order", "outlived", () => {
      task = effectEnded.promise.then(() => tryOnce(client, "mail", "after", mail));
    });
    effectEnded.resolve();
    expect(await task).toMatchObject({ status: "done" });
    expect(warn).not.toHaveBeenCalled();
    for (const key of ["a", "b"]) await client.once("order", key, () => tryOnce(client, "mail", key, mail));
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/"mail".*Use once there/), "PartialOutcome");
    expect(mail).toHaveBeenCalledTimes(4);
  });

  it("has a result only if the status is done, and a delay only if it is later", async () => {
    const tried = await tryOnce(client, "refund", KEY, async () => ({ id: "re_1" }));
    expectTypeOf(tried).toEqualTypeOf<Tried<{ id: string }>>();
    expectTypeOf(tried.status).toEqualTypeOf<"done" | "later" | "failed" | "review">();
    if (tried.status === "done") expectTypeOf(tried.result).toEqualTypeOf<{ id: string } | undefined>();
    if (tried.status === "later") expectTypeOf(tried.delayMs).toEqualTypeOf<number>();
    // @ts-expect-error The status was not checked.
    expect([tried.result, tried.delayMs]).toEqual([{ id: "re_1" }, undefined]);
    // @ts-expect-error An ordered call needs `handle`.
    await expect(tryOnce(client, "refund", KEY, () => 1, { stream: "s" })).rejects.toThrow(/use handle/);
    // @ts-expect-error So does one without a stream.
    await expect(tryOnce(client, "refund", KEY, () => 1, { ordering: {} })).rejects.toThrow(/use handle/);
  });
});
