/** What a queue sends while its circuit breaker is open. */
import { expect, it, type TestContext } from "vitest";
import { sleep } from "../../../src/base/wait.ts";
import { event, eventually, type Lab, type LabOptions, onBothStores, openLab } from "./lab.ts";

/** One failure opens the breaker. No event is retried, and only the first pause is short. */
const TARGET = {
  ...{ concurrency: 1, backoff_base: "1h", breaker_failures: 1 },
  ...{ breaker_pause: "1s", breaker_pause_max: "1h" },
};
const BACKLOG = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n"];
const ORDERED = { stream: "json:/id", sequence: "json:/n", order: "newer" };

onBothStores("an open circuit breaker", (store) => {
  async function withBacklog(context: TestContext, target: object, webhook: LabOptions["webhook"] = {}): Promise<Lab> {
    const targets = { upstream: { ...TARGET, ...target } };
    const lab = await openLab(context, store(), { isPaused: true, targets, webhook, override: () => ({ random }) });
    await lab.accept(...BACKLOG.map((id) => event(id, { n: 1 })));
    return lab;
  }
  const random = () => 0.5;

  it("tries each new event once after a 500, so that a healthy one behind them arrives", async (context) => {
    const lab = await withBacklog(context, {});
    lab.upstream.respond = ({ id }) => (id === "b" ? 200 : 500);
    await lab.dispatch();
    // With a doubling pause after each probe, this would take over an hour.
    await eventually(() => expect(lab.messages()).toContain("the circuit breaker closed"));
    expect(lab.upstream.attempts()).toEqual(["a", ...BACKLOG.slice(1).reverse()].map((id) => `${id}@1`));
  });

  it.for([
    [503, {}, {}],
    [429, {}, {}],
    [500, { max_attempts: 1 }, {}],
    [500, { max_attempts: 2 }, {}],
    [500, {}, ORDERED],
  ] as const)("pauses after a probe gets %i with %j and %j", async ([status, target, webhook], context) => {
    const lab = await withBacklog(context, target, webhook);
    const times: number[] = [];
    lab.upstream.respond = () => times.push(performance.now()) && status;
    await lab.dispatch();
    await eventually(() => expect(times.length).toBeGreaterThan(2));
    // A lower bound holds on a machine of any speed.
    expect((times[2] ?? 0) - (times[1] ?? 0)).toBeGreaterThan(1900);
  });

  it("holds back retries that get 500", async (context) => {
    const lab = await withBacklog(context, { backoff_base: "10ms", backoff_cap: "10ms" });
    const retries: number[] = [];
    lab.upstream.respond = ({ headers }) => {
      if (headers["onceward-attempt"] !== "1") retries.push(performance.now());
      return 500;
    };
    await lab.dispatch();
    await eventually(() => expect(retries.length).toBeGreaterThan(1));
    expect((retries[1] ?? 0) - (retries[0] ?? 0)).toBeGreaterThan(1900);
  });

  it.for([60, 1])("with max_attempts: %i, passes a hanging probe only if that is safe", async (attempts, context) => {
    const pauses = { breaker_pause: "10ms", breaker_pause_max: "50ms" };
    const targets = { upstream: { ...TARGET, ...pauses, concurrency: 16, max_attempts: attempts } };
    const lab = await openLab(context, store(), { targets, override: () => ({ random }) });
    lab.upstream.respond = ({ id }) => ({ failing: 503, healthy: 200 })[id];
    await lab.accept(event("failing"));
    await eventually(() => expect(lab.metrics().isBreakerOpen).toBe(true));
    await lab.accept(event("hanging"));
    await eventually(() => expect(lab.upstream.ids()).toContain("hanging"));
    await lab.accept(event("healthy"));
    if (attempts === 1) await sleep(500);
    await eventually(() => expect(lab.upstream.ids().includes("healthy")).toBe(attempts > 1));
  });
});
