/** Follows docs/reference/guarded-receiver.md from an ORM's transaction to the receiver's bookings. */
import { expect, it } from "vitest";
import { usePostgres } from "../../outbox/lab.ts";
import { openLab, payment } from "./lab.ts";
import { repairAll } from "./operator.ts";
import { doubled, redriveLate, runFaults } from "./trial.ts";

const postgres = usePostgres();

it("books each valid payment once, and lists every unbooked one until then", { timeout: 600_000 }, async () => {
  const lab = await openLab(postgres());
  const committed = await runFaults(lab);
  const expectBookedOrListed = async () => {
    const dead = (await lab.settled()).map(({ eventId }) => `msg_${eventId}`);
    const listed = committed.filter((id) => dead.includes(String(lab.sent("guard", id)[0]?.headers["webhook-id"])));
    expect(await doubled(lab)).toEqual([]);
    expect(new Set([...(await lab.booked()), ...listed])).toEqual(new Set(committed));
  };
  await expectBookedOrListed();
  expect(lab.sent("guard", "invalid")).toHaveLength(1);
  expect(await lab.booked()).toEqual(expect.arrayContaining(committed.filter((id) => id.startsWith("after "))));

  await redriveLate(lab);
  await expectBookedOrListed();

  await lab.sql("INSERT INTO accounts VALUES ('bob')");
  const repairs = Object.entries(await repairAll(lab));
  // Whether a kill also hits the payments beside its own depends on the timing.
  expect(Object.fromEntries(repairs.filter(([id]) => !id.startsWith("beside ")))).toEqual({
    "handler's response lost": "--succeeded redrive",
    "guard killed": "--succeeded redrive",
    "handler killed after booking": "--succeeded redrive",
    "handler killed before booking": "--retry redrive",
    invalid: "discard",
    "unknown account": "redrive",
  });
  expect(await lab.settled()).toEqual([]);
  expect((await lab.booked()).toSorted()).toEqual(committed.filter((id) => id !== "invalid").toSorted());
});

it("books a payment that a middleware has rejected only after forget", { timeout: 300_000 }, async () => {
  const lab = await openLab(postgres(), { hasMiddleware: true });
  lab.faults.set("handler lost", async (forward) => void (await forward()));
  await lab.publish("one", [payment("rejected", { account: "bob" }), payment("lost")]);
  expect(await lab.settled()).toHaveLength(2);
  lab.faults.clear();
  await lab.sql("INSERT INTO accounts VALUES ('bob')");
  await redriveLate(lab);
  expect(await lab.booked()).toEqual(["lost"]);

  expect(await repairAll(lab)).toEqual({ rejected: "forget redrive" });
  expect([await lab.settled(), await lab.booked()]).toEqual([[], ["lost", "rejected"]]);
});
