import { PassThrough } from "node:stream";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { durationMs } from "../../src/base/units.ts";
import { type ConclusionOptions, conclude } from "../../src/cli/attempt/conclude.ts";
import { OutputRelay } from "../../src/cli/process/output.ts";

/** Concludes a command that exited with 75 after SIGTERM was forwarded to it. */
async function concludeAfterSignal(flags: Pick<ConclusionOptions, "retryOn" | "unknownOn">) {
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  const call = vi.fn().mockResolvedValue({ outcome: "STORED" });
  const code = await conclude(
    { call, address: { namespace: "default", operation: "job", stream: "", key: "k" }, fencingToken: "7" },
    { hasRun: true, code: 75, signal: undefined, lossReason: undefined, forwarded: "SIGTERM" },
    new OutputRelay(new PassThrough()),
    { address: "unused", timeout: durationMs(1000), completeTimeout: durationMs(1000), ...flags },
  );
  return { code, stored: call.mock.calls.map(([, { kind }]) => kind), printed: stderr.mock.calls.join("") };
}

describe("a command that exits after a forwarded signal", () => {
  it.each([{}, { unknownOn: ["signal"] }] as const)(
    "is retryable if its status is in --retry-on: %j",
    async (flags) => {
      const ended = await concludeAfterSignal({ retryOn: [75], ...flags });
      expect(ended).toEqual({ code: 75, stored: ["RETRYABLE"], printed: "" });
    },
  );

  it("has an unknown outcome with --unknown-on signal if its status is not in --retry-on", async () => {
    const ended = await concludeAfterSignal({ retryOn: [70], unknownOn: ["signal"] });
    expect(ended).toEqual({ code: 75, stored: [], printed: expect.stringContaining("Its outcome is unknown") });
  });
});
