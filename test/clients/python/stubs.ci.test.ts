import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { ROOT } from "../../../scripts/support/run.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { execute, PYTHON_MS_MAX } from "./python.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

function contentOf(path: string): Record<string, string> {
  const names = globSync("onceward/v1/*.py*", { cwd: path }).sort();
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(path, name), "utf8")]));
}

it("Python's stubs are what npm run generate:python makes of proto/", { timeout: PYTHON_MS_MAX }, async () => {
  await execute({}, process.execPath, "scripts/generate-python.ts", folder.path);
  const made = contentOf(folder.path);
  expect(Object.keys(made)).toContain("onceward/v1/idempotency_pb2.pyi");
  expect(contentOf(join(ROOT, "clients/python/src"))).toEqual(made);
});
