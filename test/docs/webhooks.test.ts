import { expect, it } from "vitest";
import { PROBLEMS } from "../../src/proxy/http/problem.ts";
import { page } from "./followed.ts";
import { followQuickStart } from "./quick-start.ts";

const PAGE = page("docs/webhooks.md");

it("leads from nothing to a replayed answer in five commands", async () => {
  expect(await followQuickStart(PAGE, "webhook")).toBe(5);
});

it("explains every reason for which a delivery is refused", () => {
  const names = Object.keys(PROBLEMS).filter((name) => name.startsWith("webhook_"));
  const missing = names.filter((name) => !PAGE.includes(`<a id="${name.replaceAll("_", "-")}"></a>`));
  expect(names.length).toBeGreaterThan(5);
  expect(missing).toEqual([]);
});
