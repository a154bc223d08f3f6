import { expect, it } from "vitest";
import { MISMATCH } from "../../src/service/idempotency/mistakes.ts";
import { MINUTE } from "../support/commands.ts";
import { openClockedSidecar } from "./clocked-sidecar.ts";
import { blockOf, page } from "./followed.ts";

it("the manual leads from the log line of a reused key to its record", { timeout: 2 * MINUTE }, async () => {
  const { shell, log } = await openClockedSidecar({ ONCEWARD_JOURNAL: "1d" });
  const pay = (key: string, cents: number) => shell(`onceward run ${key} -n shop -o pay --payload ${cents} -- true`);
  for (const key of ["payout-1", "payout-2", "payout-3"]) await pay(key, 100);
  expect(await pay("payout-2", 200)).toContain("MISMATCH");
  expect(page("docs/runbook.md")).toContain(MISMATCH);
  await expect.poll(log).toContain(MISMATCH);
  expect(log()).not.toContain("payout-2");

  const lines = log().split("\n");
  const { namespace, operation, state, finishedAt, record } = JSON.parse(lines.find((l) => l.includes(MISMATCH)) ?? "");
  const fields = { NAMESPACE: namespace, OPERATION: operation, STATE: state, FINISHED_AT: finishedAt, RECORD: record };
  const follow = (name: string) => shell(blockOf(page("docs/reference/records.md"), name), fields);
  expect((await follow("finished")).match(/payout-\d/g)).toEqual(["payout-2"]);
  expect(await shell("onceward get payout-2 -n shop -o pay")).toContain(await follow("record"));
});
