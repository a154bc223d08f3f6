import { describe, expect, it } from "vitest";
import { runCensus } from "../../support/census.ts";
import { DAY } from "../../support/commands.ts";
import { operatorOver, WHO } from "../../support/operator.ts";
import type { Harness } from "../harness.ts";

type On = () => Pick<Harness, "store" | "advance">;
type Operator = Awaited<ReturnType<typeof operatorOver>>;

const STEP = { retentionMs: 90 * DAY };
const PAID = { result: { body: "ch_1" } };
const CHARGE = { operation: "checkout/charge", key: "stuck" };
const SHIP = { operation: "checkout/ship", key: "stuck" };

async function get({ call, at }: Operator, place: Parameters<Operator["at"]>[0]) {
  return (await call("IdempotencyService/Get", { address: at(place) })).record;
}

/** The finished steps and inner calls of unfinished work outlast their 90 days. */
export function partCases(on: On): void {
  /** Lets the days pass. After each period, a sidecar that has had no call counts the namespace. */
  async function pass({ namespace, deps }: Operator, periods: readonly number[]): Promise<void> {
    await deps.indexer.flush();
    for (const days of periods) {
      await on().advance(days * DAY);
      await runCensus((await operatorOver(on().store, { namespaces: { [namespace]: {} } })).deps, [namespace]);
    }
  }

  describe("the finished steps of a workflow", () => {
    it.each(["", "warehouse"])("are kept while a step in the stream %j is held, and 90 days more", async (stream) => {
      const operator = await operatorOver(on().store);
      const { begin, run, call, at } = operator;
      const steps = [CHARGE, { ...CHARGE, operation: "checkout/pack", stream }];
      for (const step of steps) await run(step, PAID, STEP);
      await begin({ ...SHIP, stream }, STEP);
      await pass(operator, [80, 80]);
      await call("AdminService/Resolve", { address: at({ ...SHIP, stream }), resolution: "SUCCEEDED", ...WHO });
      await pass(operator, [89]);
      for (const step of steps) expect(await get(operator, step)).toMatchObject(PAID);
      await on().advance(DAY);
      expect(await begin(CHARGE)).toMatchObject({ outcome: "STARTED" });
    });

    it("expire if they have a shorter retention, or belong to other work", async () => {
      const operator = await operatorOver(on().store);
      const { begin, run } = operator;
      const short = { ...CHARGE, operation: "checkout/poll" };
      const shortened = { ...CHARGE, operation: "checkout/quote" };
      const others = [
        { ...CHARGE, key: "complete" },
        { ...CHARGE, operation: "refund/charge" },
        { ...CHARGE, operation: "charge" },
      ];
      await run(short, PAID, { retentionMs: 85 * DAY });
      await run(shortened, { ...PAID, retentionMs: 85 * DAY }, STEP);
      for (const other of others) await run(other, PAID, STEP);
      for (const held of [SHIP, { ...SHIP, operation: "ship" }]) await begin(held, STEP);
      await pass(operator, [80]);
      await on().advance(10 * DAY);
      for (const one of [short, shortened, ...others])
        expect(await begin(one), one.operation).toMatchObject({ outcome: "STARTED" });
    });

    it("expire beside a step that has been unfinished for less than a day", async () => {
      const operator = await operatorOver(on().store);
      await operator.run(CHARGE, PAID, STEP);
      await operator.begin({ ...SHIP, key: "old" }, STEP);
      await on().advance(80 * DAY);
      await operator.begin(SHIP, STEP);
      await pass(operator, [0.5]);
      await on().advance(10 * DAY);
      expect(await operator.begin(CHARGE)).toMatchObject({ outcome: "STARTED" });
    });
  });

  it("a replay restarts the 90 days of an inner call and of a step, and of no other record", async () => {
    const operator = await operatorOver(on().store);
    const { begin, run, at } = operator;
    const [inner, step, other] = [{ key: "inner" }, { ...CHARGE, stream: "account" }, { key: "other" }];
    for (const place of [inner, step, other]) await run(place, PAID, STEP);
    await on().advance(89.5 * DAY);
    await begin(other);
    await operator.call("IdempotencyService/BeginBatch", { items: [{ address: at(step) }] });
    await begin(inner, { parent: at({ operation: "order", key: "outer" }) });
    await on().advance(89 * DAY);
    const records = await Promise.all([inner, step, other].map((place) => get(operator, place)));
    expect(records).toMatchObject([PAID, PAID, undefined]);
  });
}
