/** The Python that tests of the Python client run on. */
import { execFile, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pythonWith } from "../../../scripts/support/python.ts";
import { ROOT } from "../../../scripts/support/run.ts";
import { type LineDriver, lineDriver } from "../line-driver.ts";

/** Longest a command may take, ms: it may have to install gRPC first on a machine that is busy. */
export const PYTHON_MS_MAX = 600_000;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;

/** The client as it lies in the checkout. */
export const CLIENT = { PYTHONPATH: join(ROOT, "clients/python/src") };

/** pytest finds the client's fixtures automatically only where the client is installed. */
export const PLUGIN = ["-p", "onceward.pytest_plugin"];

/** What the client needs, in the versions that it is tested with. */
export const REQUIREMENTS = ["grpcio==1.86.1", "protobuf==7.37.1", "googleapis-common-protos==1.76.1"];

/** A Python with what the client needs, and what else a test asks for. */
export function pythonFor(...others: readonly string[]): Promise<string> {
  return pythonWith([...REQUIREMENTS, ...others]);
}

/** A Python that also has the packages of requirements.txt. */
export function pythonWithTools(): Promise<string> {
  return pythonFor(...(readFileSync(join(import.meta.dirname, "requirements.txt"), "utf8").match(/^\w\S+/gm) ?? []));
}

export async function startDriver(client: "aio" | "threads"): Promise<LineDriver> {
  const args = [join(ROOT, "clients/python/conformance.py"), client, "lines"];
  const env = { ...process.env, ...CLIENT };
  return lineDriver(spawn(await pythonWithTools(), args, { env }));
}

interface Place {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs a program to its end and resolves to what it printed; rejects with all of its output where it fails. */
export function execute({ cwd = ROOT, env }: Place, file: string, ...args: readonly string[]): Promise<string> {
  const options = { cwd, env: { ...process.env, ...env }, timeout: PYTHON_MS_MAX, maxBuffer: OUTPUT_BYTES_MAX };
  return new Promise((resolve, reject) => {
    execFile(file, args, options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${file} ${args.join(" ")} failed:\n${stdout}${stderr}`, { cause: error }));
    });
  });
}
