/** Go and Java compile their recipes with their other tests, which then put them through the trials. */
import { expect, it } from "vitest";
import { blockOf, page } from "../docs/followed.ts";

const withoutIndents = (code: string) => code.replace(/^[\t ]+/gm, "");

const JAVA = "test/clients/java/src/test/java/io/github/onceward/test";
const SPRING = "test/clients/java/spring/src/test/java/io/github/onceward/test/spring";
const EFFECTS = ["transaction", "provider", "workflow"];
const ORDERING = ["state", "stream-next"];

it.each([
  ["clients/go/recovery.md", "test/clients/go/recipes_test.go", EFFECTS],
  ["clients/go/ordering.md", "test/clients/go/ordering_recipes_test.go", ORDERING],
  ["clients/go/servers.md", "test/clients/go/provider_route_test.go", ["route"]],
  ["clients/java/spring.md", `${SPRING}/ChargeRouteTest.java`, ["route", "advice"]],
  ["clients/java/README.md", `${JAVA}/RecipesTest.java`, EFFECTS],
  ["clients/java/ordering.md", `${JAVA}/OrderingRecipesTest.java`, ORDERING],
])("the recipes of %s are the tested ones", (shown, tested, names) => {
  const recipes = [...page(shown).matchAll(/<!-- trials: ([\w-]+) -->\n```\w+\n(.*?)```/gs)];
  expect(recipes.map(([, name]) => name)).toEqual(names);
  for (const [, , code = ""] of recipes) expect(withoutIndents(page(tested))).toContain(withoutIndents(code));
});

it("the Go functions for JetStream's dead letters are the tested ones", () => {
  const shown = blockOf(page("docs/reference/consumers.md"), "nats-go");
  expect(withoutIndents(page("test/clients/go/nats_redrive_test.go"))).toContain(withoutIndents(shown));
});

it.each([
  ["publish-go", "test/clients/go/publishing/main.go"],
  ["publish-java", "test/clients/java/src/main/java/io/github/onceward/test/Publishing.java"],
])("the recipe %s is the tested one", (name, tested) => {
  expect(withoutIndents(page(tested))).toContain(withoutIndents(blockOf(page("docs/workflows.md"), name)));
});

it.each([
  ["clients/go/servers.md", "test/clients/go/grpc_test.go", "ChargeRequest"],
  ["clients/java/README.md", `${JAVA}/RequestIdTest.java`, "RequestInfo"],
])("the key function of %s for an optional request id is the tested one", (shown, tested, type) => {
  const code = blockOf(page(shown), "request-id").replace("ChargeRequest", type);
  expect(withoutIndents(page(tested))).toContain(withoutIndents(code));
});
