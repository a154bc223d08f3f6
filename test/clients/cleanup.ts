/** The background cleanup after a failed Begin. Every client runs these scenarios, against a real sidecar. */
import { describe, expect, it, onTestFinished } from "vitest";
import { OncewardError } from "../../src/base/errors.ts";
import { keyIdOf } from "../../src/config/encryption/key-file.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";
import { FIRST, SECOND, withKeys } from "../encryption/keys.ts";
import { address, beginCommand, completeCommand, MINUTE } from "../support/commands.ts";
import { openReference } from "../support/reference-store.ts";
import { serveStore } from "../support/sidecar.ts";
import type { DriverProcess } from "./stalls.ts";

/** The delay is longer than a call's timeout, so the client gives up immediately. */
const OUTAGE = new OncewardError("STORE_UNAVAILABLE", "the store is down", { retryAfterMs: MINUTE });
/** The Complete of this key waits for all cleanups, which keeps the driver's client open. */
const LAST = "last";
/** The store executes this key's Begin, and then fails. */
const ORPHAN = "orphan";

const keysOf = (length: number): string[] => Array.from({ length }, (_, n) => `payment-${n}`);

/** Calls `once` with each key, and returns the errors' messages when the client has looked up each of its attempts. */
async function failedCalls(driver: DriverProcess, store: IdempotencyStore, keys: readonly string[]): Promise<string[]> {
  const left = new Set([...keys, ORPHAN]);
  const cleaned = Promise.withResolvers<void>();
  const noteCleaned = (key: string): void => {
    if (left.delete(key) && left.size === 0) cleaned.resolve();
  };
  const watched: IdempotencyStore = {
    ...store,
    async begin(at, command) {
      const outcome = await store.begin(at, command);
      if (at.key === ORPHAN) throw OUTAGE;
      return outcome;
    },
    beginMany: (calls) => Promise.allSettled(calls.map(({ at, command }) => watched.begin(at, command))),
    get: (at) => store.get(at).finally(() => at.key !== ORPHAN && noteCleaned(at.key)),
    release: (at, command) => store.release(at, command).finally(() => noteCleaned(at.key)),
    complete: (at, command) => cleaned.promise.then(() => store.complete(at, command)),
    completeMany: (calls) => cleaned.promise.then(() => store.completeMany(calls)),
  };
  const sidecar = await serveStore(watched);
  onTestFinished(() => {
    cleaned.resolve();
    return sidecar.stop();
  });
  const calls = [LAST, ORPHAN, ...keys].map((key) => ({
    once: { operation: "charge", key, repeatable: true, effect: { returns: "receipt" } },
  }));
  const [last, , ...results]: { message: string }[] = JSON.parse(
    await driver.drive(sidecar.address, JSON.stringify(calls)),
  );
  expect(last).toMatchObject({ returns: "receipt" });
  expect(await store.get(address({ key: ORPHAN }))).toMatchObject({ record: { endedBy: "released" } });
  expect(results).toMatchObject(keys.map(() => ({ outcome: "NO_ANSWER", effect_runs: 0 })));
  return results.map(({ message }) => message);
}

/** Starts another client's attempts. Returns the function that completes them, and returns the outcomes. */
async function startAll(store: IdempotencyStore, keys: readonly string[]): Promise<() => Promise<string[]>> {
  const outcomes = await Promise.all(keys.map((key) => store.begin(address({ key }), beginCommand())));
  const records = outcomes.flatMap((outcome) => (outcome.kind === "started" ? [outcome.record] : []));
  return () =>
    Promise.all(records.map(async (one) => (await store.complete(one.address, completeCommand(one.token))).kind));
}

export function cleanupCases(driver: () => DriverProcess): void {
  describe("the background cleanup releases its own attempt,", () => {
    it("and leaves another client's lapsed attempts to complete", async () => {
      const harness = await openReference();
      const store = withKeys(harness.store);
      const keys = keysOf(20);
      const completeAll = await startAll(store, keys);
      await harness.advance(MINUTE);
      const failing = new Set(keys);
      const begin: IdempotencyStore["begin"] = (at, command) =>
        failing.delete(at.key) ? Promise.reject(OUTAGE) : store.begin(at, command);
      await failedCalls(driver(), { ...store, begin }, keys);
      expect(await completeAll()).toEqual(keys.map(() => "stored"));
    });

    it("and ends without the encryption key that 200 errors name", async () => {
      const { store } = await openReference();
      const keys = keysOf(200);
      await (await startAll(withKeys(store), keys))();
      for (const message of await failedCalls(driver(), withKeys(store, [SECOND]), keys)) {
        expect(message).toMatch(new RegExp(`not run: the sidecar lacks an encryption key.*${keyIdOf(FIRST)}`));
      }
    });
  });
}
