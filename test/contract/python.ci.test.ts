/** The Python client keeps the public API of the latest release. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "../clients/python/python.ts";
import { HOW_TO_BREAK, unlistedBreaks } from "./breaks.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { treeOf } from "./tree.ts";

const tree = treeOf(LATEST_RELEASE);

it(`the Python client keeps the API of ${LATEST_RELEASE.version}, except for deliberate breaks`, {
  skip: tree === undefined,
  timeout: PYTHON_MS_MAX,
}, async () => {
  const sources = [join(tree!.path, "clients/python/src"), CLIENT.PYTHONPATH];
  const report = await execute({}, await pythonWithTools(), "test/contract/python_api.py", ...sources);
  expect(unlistedBreaks("python", report), HOW_TO_BREAK).toEqual([]);
});
