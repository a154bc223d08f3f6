import { globSync } from "node:fs";
import { expect, it } from "vitest";
import { page, ROOT } from "../docs/followed.ts";

it("has a runbook section for each link in a deployment warning", () => {
  const sources = globSync("src/**/*.ts", { cwd: ROOT }).map(page).join("\n");
  const anchors = sources.match(/(?<=seeRunbook\(\s*")[^"]+/g) ?? [];
  const headings = page("docs/runbook.md").match(/(?<=^### ).+/gm) ?? [];
  expect(anchors).toContain("settings-differ");
  expect(headings.map((text) => text.toLowerCase().replaceAll(" ", "-"))).toEqual(expect.arrayContaining(anchors));
});
