import { expect, it } from "vitest";
import { lastAttempts } from "../../../src/service/inbox/last-attempts.ts";
import { HOUR } from "../../support/commands.ts";
import { openReference } from "../../support/reference-store.ts";
import { subjectOf } from "../../support/subject.ts";

it("a record from store format 1, which has no history, shows its last failure and its latest attempt", async () => {
  const harness = await openReference();
  const effect = subjectOf(harness);
  const withoutHistory = async () => {
    const record = await effect.read();
    return lastAttempts({ record: { ...record, extensions: undefined }, now: record.updatedAt });
  };
  for (const error of ["first", "second"]) {
    await harness.advance(HOUR);
    await effect.fail((await effect.start()).record.token, { error });
  }
  expect(await withoutHistory()).toMatchObject([{ number: 2, outcome: "FAILED", error: "second" }]);
  await harness.advance(HOUR);
  await effect.start();
  expect(await withoutHistory()).toMatchObject([
    { outcome: "FAILED", error: "second" },
    { number: 3, outcome: "SENDING" },
  ]);
});
