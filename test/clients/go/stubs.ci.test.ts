import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { freshFolder } from "../../support/sidecar.ts";
import { execute, GO_MS_MAX, HAS_GO, ROOT } from "./go.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

function contentOf(path: string): Record<string, string> {
  return Object.fromEntries(readdirSync(path).map((name) => [name, readFileSync(join(path, name), "utf8")]));
}

describe.skipIf(!HAS_GO)("Go's stubs (skipped where Go is not installed)", () => {
  it("are what npm run generate:go makes of proto/", { timeout: GO_MS_MAX }, async () => {
    const args = ["generate", "proto", "--template", "gen/go/buf.gen.yaml", "-o", folder.path];
    await execute({ folder: ROOT }, "buf", ...args);
    const packageFolder = "onceward/v1";
    expect(contentOf(join(ROOT, "gen/go", packageFolder))).toEqual(contentOf(join(folder.path, packageFolder)));
  });

  it("compile", { timeout: GO_MS_MAX }, async () => {
    await execute({ folder: "gen/go" }, "go", "vet", "./...");
  });
});
