import { expect, it } from "vitest";
import { problemsOf } from "../../scripts/mutation/survivors.ts";

const source = "const A = 1;\nexport function isLive(a, b) {\n  return a <\n    b;\n}\n";
const location = { start: { line: 3, column: 10 }, end: { line: 4, column: 6 } };
const NAME = "isLive | a < b -> true";

it.each([
  ["detected mutants", ["Killed", "Timeout"], [], []],
  ["an unexplained survivor", ["Survived"], [], [`a.ts:3 Survived: ${NAME}`]],
  ["a mutant that no test reaches", ["NoCoverage"], [], [`a.ts:3 NoCoverage: ${NAME}`]],
  ["a mutant that could not run", ["RuntimeError"], [], [`a.ts:3 RuntimeError: ${NAME}`]],
  ["an explained survivor", ["Survived"], [NAME], []],
  ["a second survivor with the same name", ["Survived", "Survived"], [NAME], [`a.ts:3 Survived: ${NAME}`]],
  ["an outdated explanation", ["Killed"], [NAME], [`a.ts Explained, but no survivor: ${NAME}`]],
])("npm run mutate judges %s", (_, statuses, names, problems) => {
  const mutants = statuses.map((status) => ({ status, location, replacement: "true" }));
  const explained = { "a.ts": [{ why: "equal", mutants: names }], "not-run.ts": [{ why: "equal", mutants: [NAME] }] };
  expect(problemsOf({ files: { "a.ts": { source, mutants } } }, explained)).toEqual(problems);
});
