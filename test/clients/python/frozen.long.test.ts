import { expect, it } from "vitest";
import { CLIENT, execute, PYTHON_MS_MAX, pythonFor } from "./python.ts";

it("Python's test client crashes and advances its time under freezegun", { timeout: PYTHON_MS_MAX }, async () => {
  const python = await pythonFor("freezegun==1.5.5");
  expect(await execute({ env: CLIENT }, python, "test/clients/python/frozen.py")).toMatch(/^[1-9]\d* passed/);
});
