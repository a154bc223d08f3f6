import { describe, expect, it, onTestFinished } from "vitest";
import { startDatabase } from "../../support/database.ts";
import { CONTRACT_PROGRAM, execute, GO_MS_MAX, GO_TEST, HAS_GO, MODULES, STATICCHECK } from "./go.ts";

describe.skipIf(!HAS_GO)("Go's client (skipped where Go is not installed)", { timeout: GO_MS_MAX }, () => {
  it.each(MODULES)("has nothing to find for staticcheck in %s", async (module) => {
    await execute({ folder: module }, "go", "run", STATICCHECK, "./...");
  });

  it("has nothing to find for staticcheck in the program of the contract test", async () => {
    await execute({ folder: "test/clients/go" }, "go", "run", STATICCHECK, CONTRACT_PROGRAM);
  });

  it("stores the same bytes without encoding/json/v2", async () => {
    const place = { folder: "clients/go", env: { GOEXPERIMENT: "nojsonv2" } };
    const printed = await execute(place, "go", ...GO_TEST, "-v", "-run=DoNotChange", ".");
    expect(printed.match(/^--- PASS/gm)).toHaveLength(2);
  });

  it("takes a transaction of ent's generated client", async () => {
    const postgres = await startDatabase("postgres");
    onTestFinished(() => postgres.stop());
    const place = { folder: "test/clients/go/ent", env: { TEST_POSTGRES: postgres.place.path } };
    await execute(place, "go", "generate", "ent_test.go");
    await execute(place, "go", "test", "-count=1", "-vet=all", ".");
    await execute(place, "go", "run", STATICCHECK, ".", "./schema");
  });
});
