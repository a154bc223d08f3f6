import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";

const VENV = join(import.meta.dirname, "../../node_modules/.cache/example-python");
export const PACKAGES = ["grpcio-tools==1.86.1", "googleapis-common-protos==1.76.1"];

/** Returns a Python that can generate stubs. If `python3` cannot, installs the packages in a virtual environment. */
export function pythonWithGrpc(): string {
  const own = join(VENV, "bin", "python");
  const found = ["python3", own].find(
    (python) => spawnSync(python, ["-c", "import grpc_tools, google.rpc"]).status === 0,
  );
  if (found !== undefined) return found;
  console.log(`Installing ${PACKAGES.join(" and ")} in node_modules/.cache`);
  try {
    execFileSync("python3", ["-m", "venv", VENV], { stdio: "inherit" });
    execFileSync(own, ["-m", "pip", "install", "--quiet", "--disable-pip-version-check", ...PACKAGES], {
      stdio: "inherit",
    });
  } catch {
    throw new Error("cannot install Python's gRPC packages: this needs python3 3.15 or later, with venv and pip");
  }
  return own;
}
