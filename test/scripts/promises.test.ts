import { expect, it } from "vitest";
import { promises } from "../contract/promises.ts";
import released from "../contract/released.json" with { type: "json" };

const WHAT_TO_DO = `these lines of test/contract/released.json describe the latest release, and no longer hold.
If users gain from the break, replace each line with today's or delete it, and add the upgrade step to CHANGELOG.md.
Otherwise keep the released name and its default.
If only the checksum differs, a search and replace has also changed released.json: see its git diff.
`;

/** What a line is about: without the value and the checksum. */
const subjectOf = (line: string) => line.replace(/( = .*)? #\w+$/, "");

it("every name of the latest release is unchanged, except for deliberate breaks", async () => {
  const today = await promises();
  const broken = released.filter((line) => !today.includes(line));
  const lines = broken.flatMap((line) => {
    const instead = today.filter((one) => subjectOf(one) === subjectOf(line));
    return [`released: ${line}`, ...instead.map((one) => `today:    ${one}`)];
  });
  expect(lines, WHAT_TO_DO).toEqual([]);
});
