/** Biome and tsc check the TypeScript, test/clients/go the Go, and the Java build fails on any warning of javac. */
import { join } from "node:path";
import { it } from "vitest";
import { ROOT } from "../../scripts/support/run.ts";
import { JAVA_MS_MAX, maven } from "../clients/java/java.ts";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "../clients/python/python.ts";

const EXAMPLE = join(ROOT, "examples/checkout");

it("the checkout in Python has nothing to find for ruff and mypy", { timeout: PYTHON_MS_MAX }, async () => {
  const python = await pythonWithTools();
  const place = { cwd: join(EXAMPLE, "python"), env: { MYPYPATH: CLIENT.PYTHONPATH } };
  await execute(place, python, "-m", "ruff", "format", "--check", "--no-cache");
  await execute(place, python, "-m", "ruff", "check", "--no-cache");
  // The client's settings are strict too, and cover its sources.
  const settings = `--config-file=${join(ROOT, "clients/python/pyproject.toml")}`;
  await execute(place, python, "-m", "mypy", "--cache-dir=/dev/null", settings, ".");
});

it("the checkout in Java is formatted", { timeout: JAVA_MS_MAX }, async () => {
  await maven({}, "--file", join(EXAMPLE, "java"), "spotless:check");
});
