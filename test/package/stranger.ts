/** Programs as somebody runs them who has onceward from npm: nothing of this checkout is on their way. */
import { execFile } from "node:child_process";
import { delimiter, dirname, join } from "node:path";
import { CACHE, makeOnce } from "../../scripts/support/cache.ts";

/** Longest a program may take, ms: more than fetching all that a build needs, on a machine that is busy. */
export const PROGRAM_MS_MAX = 480_000;

/** What npm and the tests tell the programs that they start; the way to a registry stays. */
const OURS = /^(npm_(?!config_(registry|cafile|userconfig|globalconfig|cache|\w*proxy)$)|ONCEWARD_|VITEST|INIT_CWD$)/i;
const OURS_TOO = ["NODE", "NODE_ENV", "NODE_OPTIONS", "NODE_COMPILE_CACHE"];

export interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

interface Surroundings {
  /** The folder that the program runs in. */
  readonly folder: string;
  /** The folder of the `node` that it finds first. */
  readonly node: string;
  readonly env?: Readonly<Record<string, string>>;
}

export function environmentOf({ node, env }: Surroundings): Record<string, string> {
  const others = Object.entries(process.env).filter(([name]) => !OURS.test(name) && !OURS_TOO.includes(name));
  const path = (process.env.PATH ?? "").split(delimiter).filter((folder) => !folder.includes("node_modules"));
  return { ...Object.fromEntries(others), PATH: [node, ...path].join(delimiter), ...env } as Record<string, string>;
}

/** Runs a program to its end, however it ends. */
export function execute(surroundings: Surroundings, file: string, ...args: readonly string[]): Promise<Ended> {
  const options = { cwd: surroundings.folder, env: environmentOf(surroundings), timeout: PROGRAM_MS_MAX };
  return new Promise((resolve, reject) => {
    execFile(file, args, { ...options, maxBuffer: Infinity }, (error, stdout, stderr) => {
      const code = error === null ? 0 : error.code;
      if (typeof code === "number") resolve({ code, stdout, stderr });
      else reject(error);
    });
  });
}

/** The same for a program that has to succeed; what it printed on stdout. */
export async function succeed(surroundings: Surroundings, file: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await execute(surroundings, file, ...args);
  if (code !== 0) throw new Error(`${file} ${args.join(" ")} ended with ${code}: ${stderr}${stdout}`);
  return stdout;
}

/** The folder of this project's own `node`, which holds nothing else. */
export const OWN_NODE = dirname(process.execPath);

/** Installs a package into a folder of the cache, once per machine, and returns that folder's node_modules. */
async function cached(name: string, spec: string): Promise<string> {
  const folder = join(CACHE, name);
  await makeOnce(folder, async (fresh) => {
    await succeed({ folder: fresh, node: OWN_NODE }, "npm", "install", "--prefix", fresh, spec);
  });
  return join(folder, "node_modules");
}

/** The folder of a `node` of that version. */
export async function nodeFolder(version: string): Promise<string> {
  const name = `node-${process.platform}-${process.arch}`;
  return join(await cached(`node-${version}`, `${name}@${version}`), name, "bin");
}

/** The folder of an `npm` of that version. */
export async function npmFolder(version: string): Promise<string> {
  return join(await cached(`npm-${version}`, `npm@${version}`), ".bin");
}

/** The folder of the oldest `node` that a package is for. */
export function oldestNodeFolder({ engines }: { readonly engines: { readonly node: string } }): Promise<string> {
  return nodeFolder(`${engines.node.replace(">=", "")}.0`);
}
