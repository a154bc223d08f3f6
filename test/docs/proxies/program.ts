/** Runs nginx, HAProxy and Envoy with the configurations of docs/reference/load-balancers.md. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { eventually } from "../../support/eventually.ts";
import { reservePort } from "../../support/ports.ts";

const PAGE = readFileSync(new URL("../../../docs/reference/load-balancers.md", import.meta.url), "utf8");
/** Where the tests' tools are linked. */
const TOOLS = fileURLToPath(new URL("../../../node_modules/.bin", import.meta.url));
const HOST = "127.0.0.1";
/** How each says that it listens on every address, in three parts: the address itself is in none. */
const LISTENS = /(listen |bind |address: )(?:0\.0\.0\.0)?(:|, port_value: |)7700/;
const START_MS_MAX = 30_000;

export type ProxyName = "nginx" | "HAProxy" | "Envoy";

/** Where a sidecar listens, as `host:port`. */
export interface Place {
  readonly listen: string;
  readonly ops: string;
}

interface Program {
  readonly command: (file: string, folder: string) => readonly [string, ...string[]];
  /** What is another in a test than where people run it: its folders, and who it runs as. */
  readonly adapt?: (config: string, folder: string) => string;
}

/** Debian's nginx keeps what it cannot hold in memory in folders that its package makes. */
const NGINX_FOLDERS = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];

const PROGRAMS: Readonly<Record<ProxyName, Program>> = {
  nginx: {
    command: (file, folder) => {
      const user = process.getuid?.() === 0 ? "user root; " : "";
      return ["nginx", "-p", folder, "-c", file, "-g", `${user}daemon off; pid ${folder}/pid; error_log stderr;`];
    },
    adapt: (config, folder) => {
      const folders = NGINX_FOLDERS.map((name) => `${name}_temp_path ${folder}/${name};`).join("\n");
      return config.replace("http {", `http {\naccess_log off;\n${folders}`);
    },
  },
  HAProxy: { command: (file) => ["haproxy", "-db", "-f", file] },
  Envoy: { command: (file) => ["envoy", "-c", file, "--use-dynamic-base-id", "--concurrency", "1", "-l", "error"] },
};

export interface ProxyProgram {
  readonly name: ProxyName;
  /** Where callers call. */
  readonly address: string;
  stop(): Promise<void>;
}

/** The first code block below that heading of the page. */
export function codeOf(heading: string): string {
  const code = new RegExp(`^##+ ${heading}\\n.*?^\`\`\`\\w+\\n(.*?)^\`\`\``, "ms").exec(PAGE)?.[1];
  if (code === undefined) throw new Error(`docs/reference/load-balancers.md has no code below ${heading}`);
  return code;
}

/** The same with that port, and with these sidecars instead of those of the page. */
function placed(config: string, port: number, sidecars: readonly Place[]): string {
  const lines = config.split("\n").map((line) => {
    const sidecar = sidecars[Number(/sidecar-(\d)/.exec(line)?.[1]) - 1];
    if (sidecar === undefined)
      return line.replace(LISTENS, (_, before, after) => `${before}${HOST}${after || ":"}${port}`);
    const [own, ops] = [sidecar.listen, sidecar.ops].map((place) => place.replace(`${HOST}:`, ""));
    return line
      .replace(/sidecar-\d/, HOST)
      .replace("7600", `${own}`)
      .replace("7601", `${ops}`);
  });
  return lines.join("\n");
}

export async function startProxy(name: ProxyName, sidecars: readonly Place[]): Promise<ProxyProgram> {
  const folder = mkdtempSync(join(tmpdir(), "onceward-proxy-"));
  const port = await reservePort();
  const { command, adapt = (config) => config } = PROGRAMS[name];
  const file = join(folder, "config.yaml");
  writeFileSync(file, adapt(placed(codeOf(name), port, sidecars), folder));
  const [program, ...args] = command(file, folder);
  const env = { ...process.env, PATH: [TOOLS, process.env.PATH ?? ""].join(delimiter) };
  const child = spawn(program, args, { env, stdio: ["ignore", "pipe", "pipe"] });
  const stray = () => child.kill("SIGKILL");
  process.once("exit", stray);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  const stop = async () => {
    process.off("exit", stray);
    await end(child);
    rmSync(folder, { recursive: true, force: true });
  };
  const hasExited = () => child.exitCode !== null || child.signalCode !== null;
  if (
    !(await eventually(() => hasExited() || connects(port), { timeout: START_MS_MAX }).catch(() => false)) ||
    hasExited()
  ) {
    await stop();
    throw new Error(`${name} does not serve:\n${output}`);
  }
  return { name, address: `${HOST}:${port}`, stop };
}

async function connects(port: number): Promise<boolean> {
  const socket = connect(port, HOST);
  const found = await new Promise<boolean>((resolve) => {
    socket.once("connect", () => resolve(true));
    socket.once("error", () => resolve(false));
  });
  socket.destroy();
  return found;
}

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const gone = once(child, "exit");
  child.kill("SIGTERM");
  await gone;
}
