import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { bodyFor, commandOutputFor, textFor } from "../../src/cli/terminal.ts";
import { openClient } from "../support/grpc.ts";
import { MAIN } from "../support/program.ts";
import { type Beside, startBeside } from "./process.ts";

/** Sets the window title, clears the screen with a C1 control, returns the cursor and reverses the text. */
const HOSTILE = "a\u001b]0;title\u0007\u009b2J\r\u202ez";
const ESCAPED = String.raw`a\u{1b}]0;title\u{7}\u{9b}2J\u{d}\u{202e}z`;

describe("control characters in text that callers stored", { timeout: 120_000 }, () => {
  /** A running sidecar, with functions that run the CLI against it. */
  let beside: Beside;
  beforeAll(async () => {
    beside = await startBeside();
    const client = openClient(beside.address);
    for (const kind of ["RETRYABLE", "SUCCEEDED"] as const) {
      const address = { key: kind };
      const { attempt } = await client.begin({ address });
      const ending = kind === "RETRYABLE" ? { error: `${HOSTILE}\nrow` } : { result: { body: Buffer.from(HOSTILE) } };
      await client.complete({ address, fencingToken: attempt?.fencingToken ?? 0, kind, ...ending });
    }
    client.close();
  });
  afterAll(() => beside.stop());

  async function onTerminal(...words: string[]): Promise<string> {
    const env = { ...process.env, ONCEWARD_ADDRESS: beside.address, NO_COLOR: "1" };
    const line = [process.execPath, MAIN, ...words].map((word) => `'${word}'`).join(" ");
    const { stdout } = await promisify(execFile)("script", ["-qefc", line, "/dev/null"], { env });
    return stdout;
  }

  it.each([
    [["list", "--csv"], `${ESCAPED}\\nrow`],
    [["result", "SUCCEEDED", "--reason", "test", "--raw"], ESCAPED],
  ])("are escaped by %j on a terminal, but not in a pipe", async (words, escaped) => {
    expect(await onTerminal(...words)).toContain(escaped);
    expect((await beside.onceward(...words)).stdout).toContain(HOSTILE);
  });

  it("are escaped on a terminal when `run` replays a command's output", async () => {
    const words = ["run", "job", "--", "printf", "%s", HOSTILE];
    expect((await beside.onceward(...words)).stdout).toBe(HOSTILE);
    expect(await onTerminal(...words)).toBe(ESCAPED);
  });

  it("are escaped by --json, including C1 controls and bidirectional marks", async () => {
    expect(await onTerminal("get", "SUCCEEDED", "--json")).toContain(String.raw`\u009b2J\r\u202ez`);
  });
});

describe("output for a terminal", () => {
  const terminal = { isTTY: true };
  const colored = "\u001b[31mred\tcell\n";

  it("keeps line breaks and tabs, and keeps color codes except in a result's body", () => {
    expect(textFor(terminal, colored + HOSTILE)).toBe(colored + ESCAPED);
    expect(String(commandOutputFor(terminal, Buffer.from(colored)))).toBe(`${colored}\u001b[0m`);
    expect(String(bodyFor(terminal, Buffer.from(colored)))).toBe("\\u{1b}[31mred\tcell\n");
  });

  it("has invalid UTF-8 replaced, whereas output for a pipe is unchanged", () => {
    const bytes = Buffer.from([0x9b, 0x32, 0x4a]);
    expect([String(bodyFor(terminal, bytes)), bodyFor({}, bytes)]).toEqual(["\ufffd2J", bytes]);
  });
});
