import { describe, expect, it } from "vitest";
import { configurationPage, settingsTable } from "../../scripts/configuration-page.ts";
import { loadSettings } from "../../src/config/load.ts";
import { POLICIES, SETTINGS } from "../../src/config/settings.ts";
import { variableName } from "../../src/config/variables.ts";

/** The cells of each row of a Markdown table, without its head. */
function rowsOf(table: string): string[][] {
  const rows = table.split("\n").slice(2);
  return rows.map((row) => row.split("|").map((cell) => cell.trim().replaceAll("`", "")));
}

describe("docs/reference/configuration.md", () => {
  it("has one row for every setting, with its variable, its default and its meaning", () => {
    const told = rowsOf(settingsTable()).map(([, variable, fallback, , meaning]) => [variable, fallback, meaning]);
    const expected = Object.entries(SETTINGS).map(([name, { default: fallback, meaning }]) => [
      variableName(name),
      fallback === "" ? "–" : fallback,
      meaning.replaceAll("`", ""),
    ]);
    expect(told).toEqual(expected);
    expect(configurationPage()).toContain(settingsTable());
  });

  it("marks those that a namespace may set for itself", () => {
    const own = rowsOf(settingsTable()).filter(([, , , mark]) => mark === "yes");
    expect(own.map(([, variable]) => variable)).toEqual(Object.keys(POLICIES).map(variableName));
  });

  it("tells defaults that are valid when they are written out", () => {
    const written = Object.entries(SETTINGS).map(([name, { default: fallback }]) => [variableName(name), fallback]);
    const { settings } = loadSettings(Object.fromEntries(written));
    expect(settings).toEqual({ ...loadSettings({}).settings, unchosen: ["http_retry_on"] });
  });
});
