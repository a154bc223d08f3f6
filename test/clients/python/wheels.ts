import { join } from "node:path";
import { CACHE, makeOnce } from "../../../scripts/support/cache.ts";
import { execute, pythonFor, REQUIREMENTS } from "./python.ts";

const OTHERS = ["psycopg[binary]==3.3.10", "fastapi==0.168.4", "uvicorn==0.58.0", "hatchling==1.29.0"];
const WHEEL = ["-m", "pip", "wheel", "--quiet", "--disable-pip-version-check", "--wheel-dir"];

/** The variables with which pip installs the examples' dependencies from cached wheels, and contacts no registry. */
export async function offlinePip(): Promise<Record<string, string>> {
  const wheels = join(CACHE, `python-wheels-${OTHERS.join("-").replace(/[^\w.]+/g, "-")}`);
  await makeOnce(wheels, async (fresh) => {
    await execute({}, await pythonFor(), ...WHEEL, fresh, ...REQUIREMENTS, ...OTHERS);
  });
  return { PIP_NO_INDEX: "1", PIP_FIND_LINKS: wheels };
}
