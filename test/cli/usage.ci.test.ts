import { spawnSync } from "node:child_process";
import { createServer } from "node:net";
import { stripVTControlCharacters } from "node:util";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { COMMANDS } from "../../src/cli/commands.ts";
import { runCommandLine } from "../../src/cli/run.ts";
import { MAIN } from "../support/program.ts";
import { type Beside, type Ended, onceward, startBeside } from "./process.ts";

/** A server that never responds, so every call reaches its deadline. */
async function listenSilently() {
  const server = createServer((socket) => socket.on("error", () => {}).resume());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const at = server.address();
  const port = typeof at === "object" && at !== null ? at.port : 0;
  return { address: `127.0.0.1:${port}`, stop: () => new Promise((resolve) => server.close(resolve)) };
}

/** Runs a command line that ends before it calls a sidecar. That needs no process of its own. */
async function inProcess(args: readonly string[]): Promise<Ended> {
  using stdout = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  using stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  using _listeners = vi.spyOn(process.stdout, "on").mockReturnThis();
  await runCommandLine(args);
  const code = Number(process.exitCode ?? 0);
  process.exitCode = undefined;
  const text = ({ mock }: typeof stdout) => stripVTControlCharacters(mock.calls.map(([chunk]) => chunk).join(""));
  return { code, stdout: text(stdout), stderr: text(stderr) };
}

const COMMAND_NAMES = COMMANDS.map(({ name }) => name);

/** Arguments that are rejected before any call, with the expected message. */
const REFUSED: readonly (readonly [args: string, why: RegExp])[] = [
  ["bgin k", /unknown command 'bgin'\n\(Did you mean begin\?\)/],
  ["serve --port 8000", /unknown option '--port'\n.*ONCEWARD_LISTEN=/],
  ["serve 8000", /too many arguments.*\n.*ONCEWARD_LISTEN=/],
  ["begin", /missing required argument 'key'/],
  ["begin k k2", /too many arguments/],
  ["begin k --leese 5s", /unknown option '--leese'\n\(Did you mean --lease\?\)/],
  ["begin k --lease 30", /'--lease <duration>' argument '30' is invalid\. 30 has no unit: write 30s\./],
  ["begin k --lease 1.500s", /'1.500s' is invalid\. 1.500s is ambiguous: write 1500ms or 25m\./],
  ["begin k --lease 2h", /must be 100ms to 1h/],
  ["begin k --wait -1s", /'-1s' is invalid/],
  ["begin k --max-attempts -1", /'-1' is invalid.*must be a whole number/],
  ["begin k --payload a --payload-file b", /cannot be used with/],
  ["begin k --payload-file /nowhere/to/be/found", /cannot read \/nowhere\/to\/be\/found: there is no such file\n/],
  ["begin k --address localhost", /It must be host:port or unix:\/path: write localhost:7600\./],
  ["run", /missing required argument 'key'/],
  ["run k", /missing required argument 'command'/],
  ["run k echo hi", /pass one key, then --, then the command/],
  ["run -- echo hi", /missing key: pass it before --/],
  ["run a b -- echo hi", /pass one key, then --, then the command/],
  ["run k --", /missing command: pass it after --/],
  ["run k --lease 900ms -- true", /must be 1s to 1h/],
  ["run k --retry-on 0,75 -- true", /must be numbers from 1 to 255, separated by commas/],
  ["run k --unknown-on 137,sigterm -- true", /must be numbers from 1 to 255/],
  ["run k --unknown-on 0 -- true", /must be numbers from 1 to 255/],
  ["run k --retry-on 75,137 --unknown-on 137 -- true", /137 is in both --retry-on and --unknown-on/],
  ["run k --wait 25h -- true", /'25h' is invalid/],
  ["run k --wait-for-children 30 -- true", /30 has no unit/],
  ["lease run -r r --busy-status 256 -- true", /'256' is invalid/],
  ["complete k --succeeded", /required option '-t, --token <number>' not specified/],
  ["complete k --succeeded --token -1", /'-1' is invalid.*decimal number/],
  ["complete k --succeeded --token 18446744073709551616", /is invalid.*decimal number/],
  ["complete k --token 5", /missing outcome: pass --succeeded, --failed or --retryable/],
  ["complete k --token 5 --succeeded --failed", /cannot be used with/],
  ["complete k --token 5 --retryable --result no", /cannot be used with/],
  ["complete k --token 5 --succeeded --metadata nothing", /must be name=value/],
  ["list --state finished", /must be in-progress, unknown, retryable or dead-lettered/],
  ["list --state retriable", /write retryable, not retriable/],
  ["begin k --sequence 1 --mode exactly", /must be strict-next, monotonic, last-write-wins or exact: write exact, not/],
  ["list --limit 0", /must be 1 to/],
  ["resolve k --retry", /required option '--reason <text>' not specified/],
  ["resolve k --reason r", /missing outcome: pass --succeeded, --failed or --retry\n/],
];

describe("the command line", () => {
  it("prints the package version", async () => {
    expect(await onceward(["--version"])).toEqual({ code: 0, stdout: `${manifest.version}\n`, stderr: "" });
  });

  it("names every command in its help", async () => {
    const { code, stdout } = await onceward(["--help"]);
    expect(code).toBe(0);
    for (const { name, summary } of COMMANDS) {
      expect(stdout.replace(/\s+/g, " ")).toContain(`${name} ${summary}`);
    }
  });

  it("prints its help and exits with 2 when it is run without arguments", async () => {
    expect(await onceward([])).toMatchObject({
      code: 2,
      stdout: "",
      stderr: expect.stringMatching(/^Usage: onceward/),
    });
  });

  it.each(COMMAND_NAMES)("has help with an example for %s", async (name) => {
    const { code, stdout, stderr } = await inProcess([name, "--help"]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    expect(stdout).toMatch(new RegExp(`^Usage: onceward ${name} `));
    expect(stdout).toMatch(new RegExp(`Example:\\n {2}\\$ .*onceward ${name}`));
  });

  it("names the variable and the default of the sidecar's address in the help of serve", async () => {
    expect((await inProcess(["serve", "--help"])).stdout).toMatch(/ONCEWARD_LISTEN .*127\.0\.0\.1:7600/);
  });

  it("prints the same for `help get` and `get --help`", async () => {
    const [one, other] = await Promise.all([onceward(["help", "get"]), onceward(["get", "--help"])]);
    expect(one).toEqual(other);
  });

  it.each(REFUSED)("rejects: onceward %s", async (args, why) => {
    vi.stubEnv("ONCEWARD_ADDRESS", `unix:${import.meta.dirname}/missing.sock`);
    const { code, stdout, stderr } = await inProcess(args.split(" "));
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toMatch(/^onceward: /);
    expect(stderr).toMatch(why);
    expect(stderr).not.toMatch(/^ +at /m);
  });

  it("does not treat -V after a command as its version flag", async () => {
    const { code, stdout } = await onceward(["begin", "k", "--payload", "-V", "--address", "127.0.0.1:1"]);
    expect({ code, stdout }).toEqual({ code: 69, stdout: "" });
  });

  it("reports an unreachable sidecar, and exits with 69", async () => {
    const { code, stdout, stderr } = await onceward(["get", "k", "--address", "127.0.0.1:1"]);
    expect({ code, stdout }).toEqual({ code: 69, stdout: "" });
    expect(stderr).toMatch(/^onceward: cannot reach a sidecar at 127\.0\.0\.1:1 \(ECONNREFUSED\): start one .*\n$/);
  });

  it("treats an empty ONCEWARD_ADDRESS as unset", async () => {
    const { code, stderr } = await onceward(["get", "--help"], { env: { ONCEWARD_ADDRESS: "" } });
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  });

  it("times out at its deadline, and explains how to retry", async () => {
    const silent = await listenSilently();
    const begin = await onceward(["begin", "k", "--address", silent.address, "--timeout", "300ms"]);
    await silent.stop();
    expect(begin).toMatchObject({ code: 69, stdout: "" });
    expect(begin.stderr).toMatch(/within 300ms, whether the call took effect is unknown/);
    expect(begin.stderr).toMatch(/retry with the same arguments and --attempt-id [\w-]{22},/);
    expect(begin.stderr.trimEnd().split("\n")).toHaveLength(1);
  });

  it("exits quietly when its output pipe is closed", () => {
    const script = '"$0" "$1" config | true';
    const { stderr } = spawnSync("sh", ["-c", script, process.execPath, MAIN], { encoding: "utf8" });
    expect(stderr).toBe("");
  });
});

describe("input that the sidecar rejects", () => {
  /** A running sidecar, with functions that run the CLI against it. */
  let beside: Beside;
  beforeAll(async () => {
    beside = await startBeside();
  });
  afterAll(() => beside.stop());

  it("is reported per field, with exit code 2", async () => {
    const args = ["begin", "", "--namespace", "Not A Name", "--operation", "o".repeat(129)];
    const { code, stdout, stderr } = await beside.onceward(...args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr.trimEnd().split("\n").sort()).toEqual([
      expect.stringMatching(/^onceward: the sidecar rejected --namespace: it must match /),
      expect.stringMatching(/^onceward: the sidecar rejected --operation: it is 129 bytes long/),
      "onceward: the sidecar rejected <key>: it must not be empty",
    ]);
  });

  it("includes JSON with a duplicate field name", async () => {
    const args = ["begin", "k", "--json-file", "-"];
    const { code, stderr } = await onceward(args, {
      env: { ONCEWARD_ADDRESS: beside.address },
      stdin: '{"a":1,"a":2}',
    });
    expect(code).toBe(2);
    expect(stderr).toMatch(/^onceward: the sidecar rejected --json-file: /);
  });
});
