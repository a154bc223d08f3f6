import { expect, it } from "vitest";
import { effectIdOf } from "../../src/cli/effect-row.ts";
import { locationOf } from "../../src/domain/address.ts";
import { linesOf, page, run } from "./followed.ts";

it("converts the log's record id to the start of the downstream key", async () => {
  // This key's id has both characters in which base64url differs from base64.
  const address = { namespace: "default", operation: "charge", stream: "", key: "z" };
  const command = linesOf(page("docs/reference/records.md"), "record").join("\n");
  const printed = await run("bash", ["-c", command], { RECORD: locationOf(address).id });
  expect(printed).toBe(effectIdOf(address).slice(0, 48));
});
