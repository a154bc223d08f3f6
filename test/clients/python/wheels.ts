import { hash } from "node:crypto";
import { join } from "node:path";
import { CACHE, makeOnce } from "../../../scripts/support/cache.ts";
import { pythonVersion } from "../../../scripts/support/python.ts";
import { execute, pythonFor, REQUIREMENTS } from "./python.ts";

const OTHERS = ["psycopg[binary]==3.3.11", "fastapi==0.171.0", "uvicorn==0.59.1", "hatchling==1.33.0"];
const WHEEL = ["-m", "pip", "wheel", "--quiet", "--disable-pip-version-check", "--wheel-dir"];

/** The variables with which pip installs the examples' dependencies from cached wheels, and contacts no registry. */
export async function offlinePip(): Promise<Record<string, string>> {
  const id = hash("sha256", JSON.stringify([pythonVersion(), REQUIREMENTS, OTHERS])).slice(0, 16);
  const wheels = join(CACHE, `python-wheels-${id}`);
  await makeOnce(wheels, async (fresh) => {
    await execute({}, await pythonFor(), ...WHEEL, fresh, ...REQUIREMENTS, ...OTHERS);
  });
  return { PIP_NO_INDEX: "1", PIP_FIND_LINKS: wheels };
}
