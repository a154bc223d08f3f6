/** Go and Java compile their recipes with their other tests, which then put them through the trials. */
import { expect, it } from "vitest";
import { blockOf, page } from "../docs/followed.ts";

const withoutIndents = (code: string) => code.replace(/^[\t ]+/gm, "");

it.each([
  ["clients/go/recovery.md", "test/clients/go/recipes_test.go"],
  ["clients/java/README.md", "test/clients/java/src/test/java/io/github/onceward/test/RecipesTest.java"],
])("the recipes of %s are the tested ones", (shown, tested) => {
  const recipes = [...page(shown).matchAll(/<!-- trials: (\w+) -->\n```\w+\n(.*?)```/gs)];
  expect(recipes.map(([, name]) => name)).toEqual(["transaction", "provider", "workflow"]);
  for (const [, , code = ""] of recipes) expect(withoutIndents(page(tested))).toContain(withoutIndents(code));
});

it("the Go functions for JetStream's dead letters are the tested ones", () => {
  const shown = blockOf(page("docs/reference/consumers.md"), "nats-go");
  expect(withoutIndents(page("test/clients/go/nats_redrive_test.go"))).toContain(withoutIndents(shown));
});
