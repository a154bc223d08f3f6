import { expect, it } from "vitest";
import { loadSettings } from "../../../src/config/load.ts";
import { SETTINGS } from "../../../src/config/settings.ts";
import { variableName } from "../../../src/config/variables.ts";
import { sources } from "../../support/tree.ts";

it("no variable that the charts or the webhook give a sidecar is an unknown setting", () => {
  const files = sources("charts/*/templates/**/*.{tpl,yaml}", "src/injector/*.ts");
  const names = new Set(files.flatMap(({ text }) => text.match(/\bONCEWARD_(?!INJECT_)\w*[A-Z]\b/g) ?? []));
  const others = [...names.difference(new Set(Object.keys(SETTINGS).map(variableName)))];
  expect(others).toContain("ONCEWARD_CALLER_CA");
  expect(loadSettings(Object.fromEntries(others.map((name) => [name, ""]))).unknown).toEqual([]);
});
