/** Each mistake that docs/reference/guarded-receiver.md warns of has the result that the page gives. */
import { expect, it, vi } from "vitest";
import { usePostgres } from "../../outbox/lab.ts";
import { eventually } from "../../support/eventually.ts";
import { type Lab, openLab, PAGE, pageWithout, payment, QUEUE } from "./lab.ts";
import { repairAll } from "./operator.ts";
import { doubled, redriveLate, runFaults } from "./trial.ts";

const KEY = /^ +headers: .*\n/m;
const KEY_CHECK = /^.*not this event's key.*\n/m;
const HELD = ["handler's response lost", "guard killed", "handler killed after booking"];

vi.setConfig({ testTimeout: 600_000 });
const postgres = usePostgres();

const victims = async (lab: Lab) => new Set((await doubled(lab)).filter((id) => !id.startsWith("beside ")));

/** Sends the guard a payment's first request again, with other headers or another body. Returns the status. */
async function resend(lab: Lab, id: string, changed: Record<string, string>, otherBody?: string) {
  const { headers, body } = lab.sent("guard", id)[0]!;
  const kept = Object.entries(headers).filter(([name]) => /^(webhook-|idempotency-key|content-type)/.test(name));
  const init = { headers: { ...Object.fromEntries(kept), ...changed }, body: otherBody ?? body.toString() };
  return (await fetch(`http://${lab.http.guard}/events`, { method: "POST", ...init } as RequestInit)).status;
}

/** Makes a dead letter of a payment whose requests never reach the guard. */
async function withhold(lab: Lab, id: string) {
  lab.faults.set(`guard ${id}`, async () => undefined);
  await lab.publish(id, [payment(id)]);
  await lab.settled();
  lab.faults.clear();
}

it("books every payment whose response was lost again without the key", async () => {
  const lab = await openLab(postgres(), { text: pageWithout(KEY, KEY_CHECK, /required: true, /) });
  await runFaults(lab);
  expect(await victims(lab)).toEqual(
    new Set([...HELD, "guard's response lost", "every response lost", "sender killed"]),
  );
});

it("books twice at a late redrive without the retentions", async () => {
  const lab = await openLab(postgres(), { text: pageWithout(/^namespaces:\n.*\n/m) });
  await runFaults(lab);
  expect(await doubled(lab)).toEqual([]);
  await redriveLate(lab);
  expect(await victims(lab)).toEqual(new Set(["every response lost"]));
});

it("books a held payment once although failed redrives keep its dead letter for over 90 days", async () => {
  const lab = await openLab(postgres());
  lab.faults.set("handler held", async (forward) => void (await forward()));
  await lab.publish("one", [payment("held")]);
  await lab.settled();
  lab.faults.clear();
  for (let n = 0; n < 3; n++) await redriveLate(lab);
  expect(await lab.booked()).toEqual(["held"]);
});

it.for([
  ["with", PAGE, 401, 1],
  ["without", pageWithout(KEY_CHECK), 204, 3],
] as const)(
  "gets another key and a replay run for a booked event, %s the key check",
  async ([, text, status, rows]) => {
    const lab = await openLab(postgres(), { text });
    await lab.publish("one", [payment("paid")]);
    await lab.settled();
    expect(await resend(lab, "paid", { "idempotency-key": "another" })).toBe(status);
    await lab.sender.call("InboxService/Replay", { ...QUEUE, run: "again", reason: "test" });
    await lab.settled();
    expect(await lab.booked()).toHaveLength(rows);
  },
);

it.for([
  [401, ["paid"]],
  [400, []],
] as const)("follows a bad signature's %s with the bookings %j", async ([status, booked]) => {
  const lab = await openLab(postgres(), {
    text: PAGE.replace('401).send("invalid sig', `${status}).send("invalid sig`),
  });
  await withhold(lab, "paid");
  expect(await resend(lab, "paid", { "webhook-signature": "v1,b2xk" })).toBe(status);
  await lab.redriveAll();
  await lab.settled();
  expect(await lab.booked()).toEqual(booked);
});

it("repairs a key that another body has used, and discards a booked payment's dead letter", async () => {
  const lab = await openLab(postgres());
  await withhold(lab, "reused");
  expect(await resend(lab, "reused", {}, '{"id":"reused"}')).toBe(401);
  await lab.redriveAll();
  lab.faults.set("guard booked", async (forward) => void (await forward()));
  await lab.publish("one", [payment("booked")]);
  await lab.settled();
  expect(await repairAll(lab)).toEqual({ reused: "forget redrive", booked: "discard" });
  expect([await lab.settled(), await lab.booked()]).toEqual([[], ["booked", "reused"]]);
});

it("books a payment again if its key is added, and again if its target is renamed", async () => {
  const lab = await openLab(postgres(), { text: pageWithout(KEY, KEY_CHECK, /required: true, /) });
  lab.faults.set("guard paid", async (forward) => void (lab.sent("handler", "paid").length || (await forward())));
  await lab.publish("one", [payment("paid")]);
  await lab.settled();
  lab.faults.clear();
  lab.editSender((settings) => settings + KEY.exec(PAGE));
  await lab.kill("sender");
  await eventually(lab.redriveAll);
  await expect.poll(lab.booked).toHaveLength(2);
  lab.editSender((settings) => settings.replaceAll("ledger", "renamed"));
  await lab.kill("sender");
  await eventually(() => lab.sender.call("InboxService/Replay", { ...QUEUE, target: "renamed", reason: "test" }));
  await expect.poll(lab.booked).toHaveLength(3);
});

it("makes dead letters of the events that the handler rejects, and later events overtake them", async () => {
  const lab = await openLab(postgres());
  await lab.sql("INSERT INTO onceward_outbox (topic, stream, body) VALUES ('payments', 'one', 'not JSON')");
  await lab.publish("one", [payment("first", { account: "bob" }), payment("second")]);
  const rejected = { attempts: 1, lastError: "the target returned 422" };
  expect(await lab.settled()).toMatchObject([rejected, rejected]);
  await lab.sql("INSERT INTO accounts VALUES ('bob')");
  await lab.redriveAll();
  await expect.poll(lab.booked).toEqual(["second", "first"]);
});

it("gets 400 for a key without the guard's scope", async () => {
  const lab = await openLab(postgres(), { text: PAGE.replace("scope: shared", "scope: header:authorization") });
  await lab.publish("one", [payment("paid")]);
  expect(await lab.settled()).toMatchObject([{ lastError: "the target returned 400" }]);
});
