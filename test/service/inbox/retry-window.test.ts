import { expect, it } from "vitest";
import { beginAttempt } from "../../../src/service/attempt.ts";
import { DAY } from "../../support/commands.ts";
import { openReference } from "../../support/reference-store.ts";
import { caller, serviceOver } from "../../support/service.ts";
import { subjectOf } from "../../support/subject.ts";

it.each([
  ["a delivery of the inbox", { queued: { maxAttempts: 0 } }, "STARTED"],
  ["a request to the proxy", {}, "UNRESOLVED"],
])("the takeover of %s on day 100", async (_, more, outcome) => {
  const harness = await openReference();
  const crashed = subjectOf(harness);
  await crashed.start({ retention: { unresolved: 400 * DAY } });
  await harness.advance(100 * DAY);
  const request = { address: crashed.at, fingerprint: null, lapsePolicy: "TAKE_OVER", waitMs: 0, leaseMs: 0 } as const;
  const begun = await beginAttempt(serviceOver(harness.store), { ...request, ...more }, caller());
  if ("attempt" in begun) await begun.attempt?.release();
  expect(begun).toMatchObject({ response: { outcome } });
});
