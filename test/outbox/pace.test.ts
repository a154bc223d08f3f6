import { expect, it } from "vitest";
import { PollPace } from "../../src/service/outbox/pace.ts";

it("pauses for poll while no row has been relayed", () => {
  expect(new PollPace(250).pauseMs(0)).toBe(250);
});

it("polls sooner after a row, and as before once 15 times poll has passed", () => {
  const pace = new PollPace(160);
  pace.notePublished(1000);
  expect([1000, 1160, 3384, 3400, 1e9].map((now) => pace.pauseMs(now))).toEqual([10, 20, 159, 160, 160]);
});

it("spends at most a twentieth of the time on polls, also after a row, but polls every 5 s", () => {
  const pace = new PollPace(160);
  pace.notePublished(0);
  const pauses = [100, 100, 3, 1000, 1000].map((durationMs) => {
    pace.notePoll(durationMs);
    return pace.pauseMs(0);
  });
  expect(pauses).toEqual([10, 2000, 60, 60, 5000]);
});
