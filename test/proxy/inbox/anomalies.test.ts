import { expect, it } from "vitest";
import { callsOf, event, eventually, openLab, QUICK } from "./lab.ts";

it("does not take the inbox for a caller, however often its deliveries fail", async (context) => {
  const lab = await openLab(context, undefined, { targets: { upstream: QUICK } });
  const callers = callsOf(lab.deps.analytics.detector, "countsOf");
  lab.upstream.respond = () => (lab.upstream.received.length < 3 ? 500 : 200);
  await lab.accept(event("one"));
  const counts = { begins: 3, starts: 3, retriesFailed: 1, retriesSucceeded: 1 };
  await eventually(() => expect(lab.deps.analytics.operations()).toMatchObject([counts]));
  expect(callers).toEqual([]);
});
