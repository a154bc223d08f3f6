import { PassThrough } from "node:stream";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { durationMs } from "../../src/base/units.ts";
import { type ConclusionOptions, conclude } from "../../src/cli/attempt/conclude.ts";
import { runCommand } from "../../src/cli/commands/run.ts";
import { OutputRelay } from "../../src/cli/process/output.ts";
import type { Outcome } from "../../src/cli/process/run-while-held.ts";

/** Concludes a command that has exited, with these flags of `onceward run`. */
async function concluded(outcome: Pick<Outcome, "code" | "forwarded" | "leftovers">, flags = "") {
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  const command = runCommand();
  command.parseOptions(flags.split(" "));
  const call = vi.fn().mockResolvedValue({ outcome: "STORED" });
  const code = await conclude(
    { call, address: { namespace: "default", operation: "job", stream: "", key: "k" }, fencingToken: "7" },
    { hasRun: true, signal: undefined, lossReason: undefined, ...outcome },
    new OutputRelay(new PassThrough()),
    { ...command.opts<ConclusionOptions>(), timeout: durationMs(1000) },
  );
  return { code, stored: call.mock.calls.map(([, { kind }]) => kind), printed: stderr.mock.calls.join("") };
}

const unknown = (code: number) => ({ code, stored: [], printed: expect.stringContaining("Its outcome is unknown") });
const stored = (code: number, kind: string) => ({ code, stored: [kind], printed: "" });

describe("the exit status of a command", () => {
  it.each([124, 129, 134, 137, 139, 143, 159])("leaves the outcome unknown if it is %i", async (code) => {
    expect(await concluded({ code })).toEqual(unknown(code));
  });

  it.each([1, 123, 125, 128, 160, 255])("is a permanent failure if it is %i", async (code) => {
    expect(await concluded({ code })).toEqual(stored(code, "FAILED"));
  });

  it.each([124, 137])("is retryable with --retry-on %i", async (code) => {
    expect(await concluded({ code }, `--retry-on ${code}`)).toEqual(stored(code, "RETRYABLE"));
  });

  it.each([2, 125, 137])("leaves the outcome unknown if it is %i, and --unknown-on is repeated", async (code) => {
    expect(await concluded({ code }, "--unknown-on 2,signal --unknown-on 125")).toEqual(unknown(code));
  });
});

describe.each(["", "--unknown-on signal"])("a command that exits after a forwarded signal, with %j,", (flags) => {
  it("is retryable if its status is in --retry-on", async () => {
    const ended = await concluded({ code: 75, forwarded: "SIGTERM" }, `--retry-on 75 ${flags}`);
    expect(ended).toEqual(stored(75, "RETRYABLE"));
  });

  it("has an unknown outcome with another status", async () => {
    expect(await concluded({ code: 75, forwarded: "SIGTERM" }, `--retry-on 70 ${flags}`)).toEqual(unknown(75));
  });

  it("reports the signal instead of the status 0", async () => {
    expect(await concluded({ code: 0, forwarded: "SIGTERM", leftovers: "killed" }, flags)).toEqual(unknown(143));
  });
});

describe("a command that leaves processes behind", () => {
  it("has an unknown outcome if it exits with 0 and they are killed", async () => {
    expect(await concluded({ code: 0, leftovers: "killed" })).toEqual(unknown(137));
  });

  it("succeeds if they keep running", async () => {
    expect(await concluded({ code: 0, leftovers: "running" })).toEqual(stored(0, "SUCCEEDED"));
  });

  it.each([
    [3, "FAILED"],
    [75, "RETRYABLE"],
  ])("keeps its status %i if they are killed", async (code, kind) => {
    expect(await concluded({ code, leftovers: "killed" }, "--retry-on 75")).toEqual(stored(code, kind));
  });
});
