/** What `npm run test:client` does for each language. Each runner resolves to the command's exit status. */
import { type StdioOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, readFileSync, statSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { GO_ENV, GO_TEST, HAS_GO } from "../../test/clients/go/go.ts";
import { MAVEN, MAVEN_TEST, MODULES } from "../../test/clients/java/java.ts";
import { OWN_COMMANDS } from "../../test/clients/python/files.ts";
import { CLIENT, PLUGIN, pythonWithTools } from "../../test/clients/python/python.ts";
import {
  nats,
  type Servers,
  startGoServers,
  startJavaServers,
  startPythonServers,
  together,
} from "../../test/clients/servers.ts";
import { ROOT, run } from "./run.ts";

const INSTALL_MINUTES_MAX = 30;
const PYTEST_FOUND_NO_TEST = 5;
/** Go succeeds even if -run matches nothing. This is a package's result then, without and with a package argument. */
const GO_RAN_NO_TEST = /^testing: warning: no tests to run\nPASS\nok\s.*|^ok\s.*\[no tests to run\]$/gm;

interface Command {
  readonly line: readonly [program: string, ...args: string[]];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** Also receives the standard output, which is then no terminal. */
  readonly onOutput?: (chunk: Buffer) => void;
}

function ensure(...tools: readonly string[]): void {
  process.stderr.write("Preparing the tests and starting their servers. The first run installs what is missing.\n");
  const { ok } = run("node", ["scripts/ensure.ts", ...tools], { output: "inherit", minutesMax: INSTALL_MINUTES_MAX });
  if (!ok) throw new Error(`cannot install all of ${tools.join(", ")}`);
}

/** Stops the servers afterwards. */
async function runWith(servers: Servers, { line: [program, ...args], cwd, env, onOutput }: Command): Promise<number> {
  try {
    const stdio: StdioOptions = ["inherit", onOutput === undefined ? "inherit" : "pipe", "inherit"];
    const child = spawn(program, args, { cwd, env: { ...process.env, ...env, ...servers.env }, stdio });
    if (onOutput !== undefined) child.stdout?.on("data", onOutput).pipe(process.stdout);
    const [code, signal] = await once(child, "close");
    return code ?? 128 + constants.signals[signal as NodeJS.Signals]; // A process without a code had a signal.
  } finally {
    await servers.stop();
  }
}

async function python(given: readonly string[]): Promise<number> {
  const leftOut = Object.keys(OWN_COMMANDS);
  const commandFor = (file: string): string => `${file} has other requirements. Run it with: ${OWN_COMMANDS[file]}\n`;
  const named = leftOut.find((file) => given.some((arg) => !arg.startsWith("-") && arg.includes(file)));
  if (named !== undefined) throw new Error(commandFor(named).trimEnd());
  ensure("postgres", "mariadb", "redis", "nats");
  const program = await pythonWithTools();
  const args = given.map((arg) => arg.replace(/^(\.\/)?test\/clients\/python(\/|$)/, "./"));
  const status = await runWith(await together(startPythonServers(), nats()), {
    line: [program, "-m", "pytest", ...PLUGIN, ...leftOut.map((file) => `--ignore=${file}`), ...args],
    cwd: join(ROOT, "test/clients/python"),
    env: CLIENT,
  });
  if (status === PYTEST_FOUND_NO_TEST) process.stderr.write(leftOut.map(commandFor).join(""));
  return status;
}

async function go(args: readonly string[]): Promise<number> {
  if (!HAS_GO) throw new Error("go is not on the PATH: install Go 1.27");
  ensure("postgres", "mariadb", "nats");
  const cwd = join(ROOT, "test/clients/go");
  const chunks: Buffer[] = [];
  const onOutput = (chunk: Buffer): void => void chunks.push(chunk);
  const status = await runWith(await startGoServers(), {
    line: ["go", ...GO_TEST, ...args],
    cwd,
    env: GO_ENV,
    onOutput,
  });
  const printed = String(Buffer.concat(chunks));
  const results = printed.match(/^ok\s/gm) ?? [];
  const emptyResults = printed.match(GO_RAN_NO_TEST) ?? [];
  if (status !== 0 || emptyResults.length === 0 || emptyResults.length < results.length) return status;
  throw new Error("no test in test/clients/go has that name. Those in clients/go need no server: run go test there.");
}

function hasJavaTestRunSince(startMs: number): boolean {
  const reports = globSync(join(ROOT, "test/{clients,queues/kafka}/java/**/target/surefire-reports/TEST-*.xml"));
  return reports.some((file) => statSync(file).mtimeMs >= startMs && readFileSync(file, "utf8").includes("<testcase"));
}

async function java(args: readonly string[]): Promise<number> {
  ensure("postgres", "mariadb", "java");
  const startMs = Date.now();
  const status = await runWith(await startJavaServers(), {
    // Maven would fail in the first module without the named test, so the reports of all modules are checked below.
    line: ["mvn", ...MAVEN_TEST, "-Dsurefire.failIfNoSpecifiedTests=false", ...args],
    cwd: MODULES,
    env: { ...MAVEN, JAVA_TOOL_OPTIONS: `${process.env.JAVA_TOOL_OPTIONS ?? ""} -Djava.io.tmpdir=${tmpdir()}` },
  });
  const selection = args.find((arg) => /^(-D)?test=/.test(arg));
  if (status !== 0 || selection === undefined || hasJavaTestRunSince(startMs)) return status;
  throw new Error(`${selection} matches no test in any module: check the names of the class and the method`);
}

export const RUNNERS = { python, go, java };
