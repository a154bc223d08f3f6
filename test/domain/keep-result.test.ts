import { describe, expect, it } from "vitest";
import { addDuration, durationMs, epochUs, fencingToken } from "../../src/base/units.ts";
import { decideKeepResult } from "../../src/domain/keep-result.ts";
import { type FinishedRecord, isFinished, type StoredRecord } from "../../src/domain/record.ts";
import { DAY, resultOf } from "../support/commands.ts";
import { openReference } from "../support/reference-store.ts";
import { subjectOf } from "../support/subject.ts";

type Change = (seen: FinishedRecord) => StoredRecord | undefined;

describe("Keep of a result whose record, since it was read,", () => {
  const cases: [string, Change, string][] = [
    ["is unchanged", (seen) => seen, "kept"],
    ["was deleted", () => undefined, "skipped"],
    ["was forgotten", (seen) => ({ ...seen, state: "forgotten" }), "skipped"],
    [
      "was kept by another call",
      (seen) => ({ ...seen, resultUntil: addDuration(seen.resultUntil, durationMs(1)) }),
      "skipped",
    ],
    ["has lost its result", (seen) => ({ ...seen, result: undefined }), "skipped"],
  ];
  it.each(cases)("%s", async (_, change, kind) => {
    const subject = subjectOf(await openReference());
    await subject.finish((await subject.start()).record.token, { result: resultOf(3000) });
    const seen = await subject.read();
    if (!isFinished(seen)) throw new Error(`the record is ${seen.state}`);
    const context = { nowUs: epochUs(seen.finishedAt * 1000), lastToken: fencingToken(0n), losses: [] };
    const { outcome, write } = decideKeepResult(change(seen), { forMs: durationMs(90 * DAY), seen }, context);
    expect([outcome.kind, write !== undefined]).toEqual([kind, kind === "kept"]);
  });
});
