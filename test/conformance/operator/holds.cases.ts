import { describe, expect, it, onTestFinished } from "vitest";
import { uniqueId } from "../../../src/base/random.ts";
import { durationMs } from "../../../src/base/units.ts";
import { Board } from "../../../src/service/deployment/board.ts";
import { claimsOf, contentOf } from "../../../src/service/deployment/claims.ts";
import { runCensus } from "../../support/census.ts";
import { DAY, LEASE, MINUTE } from "../../support/commands.ts";
import { inOrder, operatorOver, WHO } from "../../support/operator.ts";
import type { Harness } from "../harness.ts";

type On = () => Pick<Harness, "store" | "advance">;
type Operator = Awaited<ReturnType<typeof operatorOver>>;

const TAKE_OVER = { lapsePolicy: "TAKE_OVER" } as const;
const UNRESOLVED = ["held", "renewed", "repeatable", "dead", "released after a crash", "failed after a crash"];
const OTHERS = ["retryable", "released", "resolved for a retry", "succeeded"];
/** The settings with which a sidecar stores the dates of 0.11.0. */
const EXPIRING = { env: { ONCEWARD_UNFINISHED_RETENTION: "30d" } };

/** Which records expire under the default settings, and under `unfinished_retention`. */
export function holdCases(on: On): void {
  /** Leaves a record under each key of UNRESOLVED and OTHERS. */
  async function storeAll({ call, at, begin, run, fail }: Operator): Promise<void> {
    const start = async (key: string, more = {}) => ({
      address: at({ key }),
      fencingToken: (await begin({ key }, more)).attempt?.fencingToken,
    });
    for (const key of ["held", "resolved for a retry"]) await start(key);
    for (const key of ["repeatable", "released after a crash", "failed after a crash"]) await start(key, TAKE_OVER);
    const renewed = await start("renewed");
    await call("IdempotencyService/Checkpoint", { ...renewed, name: "sent" });
    await call("IdempotencyService/Renew", renewed);
    await call("IdempotencyService/Release", await start("released"));
    for (const key of ["dead", "retryable"]) await fail({ key });
    await run({ key: "succeeded" });
    await on().advance(LEASE);
    await begin({ key: "dead" }, { maxAttempts: 1 });
    await call("IdempotencyService/Release", await start("released after a crash", TAKE_OVER));
    await run({ key: "failed after a crash" }, { kind: "RETRYABLE" }, TAKE_OVER);
    await call("AdminService/Resolve", { address: at({ key: "resolved for a retry" }), resolution: "RETRY", ...WHO });
  }

  async function storedKeys({ call, at }: Operator): Promise<string[]> {
    const keys = [...UNRESOLVED, ...OTHERS];
    const found = await Promise.all(keys.map((key) => call("IdempotencyService/Get", { address: at({ key }) })));
    return keys.filter((_, n) => found[n]?.record !== undefined);
  }

  /** Returns the keys that remain on day 31, after a sidecar with these settings has counted the namespace. */
  async function afterCensus(writer: Operator, given: Parameters<typeof operatorOver>[1] = {}): Promise<string[]> {
    const { deps } = await operatorOver(on().store, { namespaces: { [writer.namespace]: {} }, ...given });
    await runCensus(deps, [writer.namespace]);
    await on().advance(31 * DAY);
    return storedKeys(writer);
  }

  describe("under the default settings", () => {
    it("only unresolved records outlast day 31 and day 400, and no retry runs a held effect", async () => {
      const operator = await operatorOver(on().store);
      await storeAll(operator);
      for (const days of [31, 369]) {
        await on().advance(days * DAY);
        expect(await storedKeys(operator)).toEqual(UNRESOLVED);
        for (const key of ["held", "renewed", "repeatable", "dead"]) {
          expect(await operator.begin({ key }), key).toMatchObject({ outcome: "UNRESOLVED" });
        }
      }
      const late = await operator.begin({ key: "released after a crash" }, { ...TAKE_OVER, retryWindowMs: DAY });
      expect(late).toMatchObject({ outcome: "UNRESOLVED" });
      const takeover = await operator.begin({ key: "repeatable" }, { ...TAKE_OVER, retryWindowMs: 500 * DAY });
      expect(takeover).toMatchObject({ outcome: "STARTED", attempt: { takeover: true, maybeExecuted: true } });
    });

    it("the retry window is 89 days", async () => {
      const { begin } = await operatorOver(on().store);
      for (const key of ["early", "late"]) await begin({ key }, TAKE_OVER);
      await on().advance(89 * DAY);
      expect(await begin({ key: "early" }, TAKE_OVER)).toMatchObject({ outcome: "STARTED" });
      await on().advance(1);
      const late = await begin({ key: "late" }, TAKE_OVER);
      expect(late).toMatchObject({ outcome: "UNRESOLVED", record: { state: "DEAD_LETTERED" } });
    });

    it("a hold that was stored with an expiry needs a confirmation for a retry from day 7", async () => {
      const [old, current] = [await operatorOver(on().store, EXPIRING), await operatorOver(on().store)];
      const [kept, unkept, held] = [old.at({ key: "kept" }), old.at({ key: "not kept yet" }), old.at({ key: "new" })];
      for (const address of [kept, unkept, old.at({ key: "young" })]) await old.begin(address);
      await current.begin(held);
      await on().store.keep({ stream: "", ...kept });
      const retry = async (address: typeof held, allowOld = false) =>
        (await current.call("AdminService/Resolve", { address, resolution: "RETRY", allowOld, ...WHO })).outcome;
      await on().advance(7 * DAY - 1);
      expect(await retry(old.at({ key: "young" }))).toBe("RESOLVED");
      await on().advance(1);
      expect([await retry(kept), await retry(unkept), await retry(held)]).toEqual(["TOO_OLD", "TOO_OLD", "RESOLVED"]);
      expect(await retry(kept, true)).toBe("RESOLVED");
    });

    it("a hold shows no expiry, and expires like any finished record once it is resolved", async () => {
      const { begin, call, at } = await operatorOver(on().store);
      const address = at({ key: "held" });
      await begin(address);
      await on().advance(400 * DAY);
      const { record } = await call("IdempotencyService/Get", { address });
      expect([record?.state, record?.expiresAt]).toEqual(["UNKNOWN", undefined]);
      await call("AdminService/Resolve", { address, resolution: "SUCCEEDED", result: { body: "ch_1" }, ...WHO });
      expect(await begin(address)).toMatchObject({ outcome: "REPLAY", record: { expiresAt: expect.any(String) } });
      await on().advance(31 * DAY);
      expect(await begin(address)).toMatchObject({ outcome: "STARTED" });
    });

    it("a stream still waits for its held event on day 400, and continues when that is resolved", async () => {
      const { begin, call, at } = await operatorOver(on().store);
      const [first, second] = [at({ stream: "s", key: "1" }), at({ stream: "s", key: "2" })];
      await begin(first, inOrder(1));
      await on().advance(400 * DAY);
      expect(await begin(first, inOrder(1))).toMatchObject({ outcome: "UNRESOLVED" });
      expect(await begin(second, inOrder(2))).toMatchObject({ outcome: "GAP" });
      await call("AdminService/Resolve", { address: first, resolution: "SUCCEEDED", ...WHO });
      expect(await begin(second, inOrder(2))).toMatchObject({ outcome: "STARTED" });
    });
  });

  describe("an explicit unfinished_retention", () => {
    it("expires every record, also if it equals the old default", async () => {
      const operator = await operatorOver(on().store, EXPIRING);
      await storeAll(operator);
      expect(await afterCensus(operator, EXPIRING)).toEqual([]);
    });

    it("applies only to the namespace that sets it", async () => {
      const namespaces = { expiring: { unfinished_retention: durationMs(30 * DAY) } };
      const { begin, deps } = await operatorOver(on().store, { namespaces });
      const places = [{ key: uniqueId(), namespace: "expiring" }, { key: "held" }];
      for (const place of places) await begin(place);
      await on().advance(MINUTE);
      await runCensus(deps, ["expiring"]);
      await on().advance(31 * DAY);
      const retries = await Promise.all(places.map((place) => begin(place)));
      expect(retries.map(({ outcome }) => outcome)).toEqual(["STARTED", "UNRESOLVED"]);
    });

    it.each([
      ["30d", UNRESOLVED],
      ["29d", []],
    ])("of %s that was removed leaves these records after a census: %j", async (retention, kept) => {
      const writer = await operatorOver(on().store, { env: { ONCEWARD_UNFINISHED_RETENTION: retention } });
      await storeAll(writer);
      expect(await afterCensus(writer)).toEqual(kept);
    });

    it("is respected by the census of another service's sidecar", async () => {
      const writer = await operatorOver(on().store, EXPIRING);
      await storeAll(writer);
      const { settings, inbox, deployment, clock } = writer.deps;
      const claims = claimsOf({ settings, inbox, usage: deployment.usage, routes: [], pod: {}, environment: {} });
      const board = new Board(on().store.indexes, clock, { id: "writer", name: "writer" });
      for (const claim of claims) await board.write(claim.subject, contentOf(claim));
      onTestFinished(() => board.withdraw(() => true));
      expect(await afterCensus(writer)).toEqual([]);
    });

    it("of a namespace is respected by that census before the namespace's first call", async () => {
      const writer = await operatorOver(on().store, EXPIRING);
      await storeAll(writer);
      const namespaces = { [writer.at({ key: "held" }).namespace]: { unfinished_retention: durationMs(30 * DAY) } };
      const { settings, inbox, deployment, clock } = (await operatorOver(on().store, { namespaces })).deps;
      const claims = claimsOf({ settings, inbox, usage: deployment.usage, routes: [], pod: {}, environment: {} });
      const board = new Board(on().store.indexes, clock, { id: "restarted", name: "restarted" });
      for (const claim of claims) await board.write(claim.subject, contentOf(claim));
      onTestFinished(() => board.withdraw(() => true));
      expect(await afterCensus(writer)).toEqual([]);
    });
  });
}
