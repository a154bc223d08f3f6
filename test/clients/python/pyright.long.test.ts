import { it } from "vitest";
import { execute, PYTHON_MS_MAX, pythonWithTools } from "./python.ts";

it("Python's client has its types in order for pyright", { timeout: PYTHON_MS_MAX }, async () => {
  const python = await pythonWithTools();
  const args = ["--project", "clients/python", "--pythonpath", python];
  await execute({ env: { PYRIGHT_PYTHON_GLOBAL_NODE: "on" } }, python, "-m", "pyright", ...args);
});
