/** Checks what docs/reference/once-errors.md advises for each error of `once`. */
import { expect, it } from "vitest";
import { page } from "./followed.ts";

const SOURCE = page("clients/typescript/src/once-errors.ts");
const ROWS = [
  ...page("docs/reference/once-errors.md").matchAll(/^\| `(NotRun|NotStored)`(.*?) \| .* \| (.*) \|$/gm),
].flatMap(([, error, outcomes = "", advice = ""]) =>
  (outcomes.match(/\w+/g) ?? []).map((outcome) => ({ error, outcome, advice })),
);

it.each(["NotRun", "NotStored"])("has advice for every outcome of %s", (name) => {
  const [union = ""] = new RegExp(`export type ${name}Outcome =.*?";`, "s").exec(SOURCE) ?? [];
  const listed = ROWS.filter(({ error }) => error === name).map(({ outcome }) => outcome);
  expect(listed.toSorted()).toEqual(union.match(/(?<=\| ")\w+/g)?.toSorted());
});

it.each(["fenced", "differs", "notFound"])("advises against a retry after %s", (name) => {
  expect(ROWS.find(({ outcome }) => outcome === name)?.advice).toMatch(/^Do not retry/);
});
