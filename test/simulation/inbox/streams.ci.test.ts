import { setTimeout as sleep } from "node:timers/promises";
import { it } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { MAIN } from "../../support/program.ts";
import { drainCases, RELEASED } from "./streams.cases.ts";
import { type Event, openSite } from "./streams.ts";

drainCases({ streams: 45, kills: 1 });

const event = (sequence: number): Event => ({ topic: "newer", stream: "s", id: `e${sequence}`, sequence });

it.concurrent("a stream that 0.6.0 left stuck drains after the upgrade", { timeout: 300_000 }, async (context) => {
  const { expect, skip } = context;
  skip(RELEASED === undefined, "needs git's history");
  const { target, start } = await openSite(context);
  target.respond = ({ id }) => (id === "e6" ? undefined : 200);
  const crashing = await start(RELEASED!);
  for (const sequence of [1, 6]) {
    await crashing.enqueue(event(sequence));
    await eventually(() => target.ids().includes(`e${sequence}`));
  }
  await crashing.enqueue(event(5));
  await crashing.kill();

  target.respond = () => 200;
  const stuck = await start(RELEASED!);
  const unknown = () => stuck.client.call("AdminService/ListRecords", { states: ["UNKNOWN"] });
  await eventually(async () => (await unknown()).records.length === 1);
  // The lease has lapsed, and a blocked event is retried every second.
  await sleep(2500);
  expect([target.ids(), await stuck.backlog()]).toEqual([["e1", "e6"], 2]);
  await stuck.kill();

  const upgraded = await start(MAIN);
  await eventually(async () => (await upgraded.backlog()) === 0);
  expect(target.attempts()).toEqual(["e1@1", "e6@1", "e6@2"]);
});
