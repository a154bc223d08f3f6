import { expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { VERSION_PREFIXES, versionAfter, versionedFiles } from "../../scripts/support/version.ts";
import { sources } from "../support/tree.ts";

const FILES = versionedFiles();

it.each(Object.entries(VERSION_PREFIXES))("every %s has the version of package.json", (_kind, prefix) => {
  const pattern = versionAfter(prefix);
  const found = FILES.flatMap(({ path, text }) => (text.match(pattern) ?? []).map((version) => ({ path, version })));
  expect(found).not.toEqual([]);
  const different = found.filter(({ version }) => version !== manifest.version);
  expect(different, `npm run set-version -- ${manifest.version}`).toEqual([]);
});

it("the changelog has a section for the current version", () => {
  expect(sources("CHANGELOG.md")[0]?.lines).toContain(`## ${manifest.version}`);
});
