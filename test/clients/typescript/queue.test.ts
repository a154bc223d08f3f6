import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { handle, withRetries } from "../../../clients/typescript/src/handle.ts";
import {
  Fatal,
  type OnceOptions,
  OncewardError,
  openOnceward,
  Retryable,
} from "../../../clients/typescript/src/index.ts";
import { ofEffect } from "../../../clients/typescript/src/verdict.ts";
import { SECOND } from "../../support/commands.ts";
import { type Lab, openLab } from "./lab.ts";

let lab: Lab;
beforeAll(async () => {
  lab = await openLab();
});
afterAll(() => lab.stop());

describe("a message", () => {
  it("is handled once, and in its order", async () => {
    const applied: number[] = [];
    const deliver = async (place: number, error?: Error) => {
      const apply = () => {
        applied.push(place);
        if (error !== undefined) throw error;
        return 5n; // what an effect returns is not kept, and need not be JSON
      };
      const ordering = { mode: "strictNext", sequence: BigInt(place) } as const;
      const verdict = await lab.client.handle("apply", `m${place}`, apply, { stream: "order-1", ordering });
      await lab.advance(2 * SECOND);
      return verdict;
    };
    expect(await deliver(2)).toMatchObject({ action: "later", error: { outcome: "gap" } });
    expect(await deliver(1)).toEqual({ action: "ack" });
    expect(await deliver(1)).toEqual({ action: "ack" });
    const notYet = new Retryable("no connection", { retryAfterMs: 1500 });
    expect(await deliver(2, notYet)).toEqual({ action: "later", delayMs: 1500, error: notYet });
    expect(await deliver(3)).toMatchObject({ action: "later", delayMs: 1000 });
    expect(await deliver(2)).toEqual({ action: "ack" });
    expect(await deliver(3, new Fatal("no such order"))).toMatchObject({ action: "ack", error: { name: "Fatal" } });
    expect(applied).toEqual([1, 2, 2, 3]);
    const timeOut = () => Promise.reject(new Error("the answer timed out"));
    expect(await lab.client.handle("apply", "m4", timeOut)).toMatchObject({ action: "later", delayMs: 1000 });
  });

  it("is dead where delivering it again does not help", async () => {
    const deliver = (key: string, options: OnceOptions) => lab.client.handle("apply", key, () => {}, options);
    expect(await deliver("other", { fingerprint: "a" })).toEqual({ action: "ack" });
    expect(await deliver("other", { fingerprint: "b" })).toMatchObject({
      action: "dead",
      error: { outcome: "mismatch" },
    });
    expect(await deliver("", {})).toMatchObject({ action: "dead", error: { outcome: "refused" } });
  });

  it("comes again where its end is not recorded, and where an effect within its own was not run", async () => {
    for (const error of [undefined, new Fatal("no such order")]) {
      const stopping = openOnceward({ address: lab.relay.address });
      const stop = () => {
        stopping.close();
        if (error !== undefined) throw error;
      };
      expect(await stopping.handle("apply", `stopped-${error}`, stop)).toMatchObject({ action: "later" });
    }
    const refused = () => lab.client.once("mail", "", () => {});
    expect(await lab.client.handle("apply", "around another", refused)).toMatchObject({ action: "later" });
  });
});

describe("retryForMs", () => {
  const retryForMs = Number.POSITIVE_INFINITY;

  it("doubles the pause after each exception", async () => {
    const delays: number[] = [];
    const wait = async ({ delayMs }: { delayMs: number }) => delays.push(delayMs) < 2;
    const fail = async () => ofEffect(new Error("connection reset"));
    const verdict = await withRetries(fail, { repeatable: true, wait });
    expect([verdict.action, verdict.outcome, delays]).toEqual(["later", "unknown", [1000, 2000]]);
  });

  it("ends when the signal aborts", async () => {
    const caller = new AbortController();
    const busy = () => {
      setTimeout(() => caller.abort(), 50);
      throw new Retryable("busy", { retryAfterMs: 60_000 });
    };
    const verdict = await lab.client.handle("apply", "aborted", busy, { retryForMs, signal: caller.signal });
    expect([verdict.action, verdict.outcome]).toEqual(["later", "retryable"]);
  });

  it.each([
    ["done", false, undefined],
    ["done", true, undefined],
    ["failed", false, new Fatal("no such order")],
  ])("retries only Complete after the outcome %s (repeatable: %s)", async (outcome, repeatable, error) => {
    let [begins, completes] = [0, 0];
    const client: typeof lab.client = {
      ...lab.client,
      begin(...call) {
        begins++;
        return lab.client.begin(...call);
      },
      async complete(...call) {
        if (++completes > 1) return lab.client.complete(...call);
        // The outage outlasts the lease, and the 30 s for which once retries.
        await lab.advance(60 * SECOND);
        const now = performance.now.bind(performance);
        const clock = vi.spyOn(performance, "now").mockImplementation(() => now() + 60 * SECOND);
        onTestFinished(() => clock.mockRestore());
        throw new OncewardError("UNAVAILABLE", "the sidecar is down");
      },
    };
    const effect = () => (error ? Promise.reject(error) : undefined);
    const options = { retryForMs, repeatable };
    const verdict = await handle(client, { operation: "apply", key: `${outcome}-${repeatable}`, effect, options });
    expect([verdict.action, verdict.outcome, begins, completes]).toEqual(["ack", outcome, 1, 2]);
  });

  it("ends when the client is closed", async () => {
    const closed = openOnceward({ address: lab.relay.address });
    closed.close();
    expect(await closed.handle("apply", "closed", () => {}, { retryForMs })).toMatchObject({ outcome: "noAnswer" });
  });

  it("must be a duration", async () => {
    const verdict = await lab.client.handle("apply", "wrong", () => {}, { retryForMs: Number.NaN });
    expect(verdict).toMatchObject({ action: "dead", outcome: "refused" });
  });
});

describe("a workflow", () => {
  it("goes on where it had got to", async () => {
    let paid = 0;
    const checkout = async (ship: () => string) => {
      const flow = lab.client.workflow("checkout", "order-1", { namespace: "shop" });
      const payment = await flow.step("pay", () => ++paid);
      return flow.step("ship", ship, { fingerprint: payment });
    };
    const noCarrier = () => {
      throw new Retryable("no carrier");
    };
    await expect(checkout(noCarrier)).rejects.toThrow("no carrier");
    await lab.advance(300 * SECOND);
    expect([await checkout(() => "shipped"), paid]).toEqual(["shipped", 1]);
    const address = { namespace: "shop", operation: "checkout/pay", key: "order-1" };
    expect(await lab.client.get(address)).toMatchObject({ kind: "found" });
  });

  it("has a name without a slash, which would be that of another one's step", async () => {
    const step = lab.client.workflow("a/b", "1").step("c", () => expect.unreachable());
    await expect(step).rejects.toMatchObject({ outcome: "refused", message: expect.stringContaining('is "a/b"') });
  });
});
