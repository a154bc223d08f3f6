/** What changes over days, on the embedded store with a clock that the test moves. */
import { expect, it } from "vitest";
import { DAY, HOUR } from "../../../support/commands.ts";
import { shiftWallClock } from "../../../support/wall-clock.ts";
import { ORDERS, openLab } from "../lab.ts";
import { enqueueInTurn, staleKeys, warningOf } from "./steps.ts";

it("warns for 24 hours after the last drop", async () => {
  const shift = shiftWallClock();
  const lab = await openLab({ topic: { order: "next" } });
  await enqueueInTurn(lab, "old-1", "new-1");
  shift(23 * HOUR);
  expect(await warningOf(lab.client(), "EVENTS_DROPPED")).toContain("orders");
  shift(DAY);
  expect(await warningOf(lab.client(), "EVENTS_DROPPED")).toBeUndefined();
});

it("does not list a delivered event that another target's backlog has kept for longer than its record", async () => {
  const shift = shiftWallClock();
  const lab = await openLab({ topic: { order: "next", targets: ["a", "b"] } });
  await lab.call("PauseQueue", { ...ORDERS, target: "b" });
  await lab.enqueue("e1", "s", 1);
  await lab.settle({ waiting: 1 });
  shift(40 * DAY);
  await lab.enqueue("e2", "s", 2);
  await lab.settle({ waiting: 2 });
  expect([lab.bodies(), await staleKeys(lab)]).toEqual([["e1", "e2"], []]);
});

it.for(["DEAD", "WAITING"] as const)("warns before it sends an old %s delivery that is redriven", async (state) => {
  const shift = shiftWallClock();
  const lab = await openLab({ target: { max_age: "2d", max_attempts: state === "DEAD" ? 1 : 0 } });
  lab.respond = async () => (state === "DEAD" ? 409 : lab.call("PauseQueue", ORDERS).then(() => 409));
  await lab.enqueue("e");
  const listed = async () => (await lab.call("ListDeliveries", ORDERS)).deliveries;
  await expect.poll(listed).toMatchObject([{ state, lastError: "the target returned 409" }]);
  shift(3 * DAY);
  expect(await lab.call("Redrive", { ...ORDERS, state })).toMatchObject({ count: 1 });
  await lab.call("ResumeQueue", ORDERS);
  await expect.poll(listed).toMatchObject([{ state: "DEAD", lastError: expect.stringContaining("max_age") }]);
  expect(lab.receiver.received).toHaveLength(1);
});
