/** Follows docs/reference/guarded-receiver.md from an ORM's transaction to the receiver's bookings. */
import { expect, it } from "vitest";
import { usePostgres } from "../../outbox/lab.ts";
import { resendAll } from "../spellings.ts";
import { openLab, PAGE, payment } from "./lab.ts";
import { repairAll, skipDiscarded } from "./operator.ts";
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

it("books a payment that was rejected behind a middleware when it is redriven", { timeout: 300_000 }, async () => {
  const lab = await openLab(postgres(), { hasMiddleware: true });
  lab.faults.set("handler lost", async (forward) => void (await forward()));
  await lab.publish("one", [payment("rejected", { account: "bob" }), payment("lost")]);
  expect(await lab.settled()).toHaveLength(2);
  lab.faults.clear();
  await lab.sql("INSERT INTO accounts VALUES ('bob')");
  await redriveLate(lab);
  expect([await lab.settled(), await lab.booked()]).toEqual([[], ["lost", "rejected"]]);

  await resendAll(lab.http.handler, "/events", lab.sent("handler", "lost")[0]!);
  expect(await lab.booked()).toEqual(["lost", "rejected"]);
});

it.for([
  { mode: "off", status: 422 },
  { mode: "guard, scope: header:authorization", status: 404 },
])(
  "books no delivery again at another spelling of its path, beside mode: $mode",
  { timeout: 300_000 },
  async (others) => {
    const lab = await openLab(postgres(), { text: PAGE.replace("mode: off", `mode: ${others.mode}`) });
    await lab.publish("one", [payment("paid")]);
    await lab.settled();
    const statuses = await resendAll(lab.http.guard, "/events", lab.sent("guard", "paid")[0]!);
    expect(await lab.booked()).toEqual(["paid"]);
    expect(statuses).toMatchObject({ "POST /events": 204, "POST /Events": others.status });
  },
);

it("continues a stream with order: next after its dead letter is discarded", { timeout: 300_000 }, async () => {
  const lab = await openLab(postgres(), { text: PAGE.replace("targets: [ledger]", "$&, order: next") });
  const payments = [payment("invalid", { cents: -100 }), payment("second"), payment("third")];
  const rows = payments.map((one, n) => `('payments', 'one', ${n + 1}, '${JSON.stringify(one)}')`);
  await lab.sql(`INSERT INTO onceward_outbox (topic, stream, sequence, body) VALUES ${rows}`);
  const queues = async () => (await lab.sender.call("InboxService/ListQueues", {})).queues;
  await expect.poll(queues).toMatchObject([{ dead: "1" }]);
  await expect.poll(() => lab.sql("SELECT id FROM onceward_outbox")).toEqual([]);
  expect(await repairAll(lab)).toEqual({ invalid: "discard" });
  expect(await lab.booked()).toEqual([]);
  await skipDiscarded(lab);
  await expect.poll(lab.booked).toEqual(["second", "third"]);
});
