import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { page } from "../docs/followed.ts";
import { type Beside, labels, startBeside } from "./process.ts";

/** A test runs a dozen commands. Each starts Node, which takes seconds on a busy machine. */
const COMMANDS_MS_MAX = 120_000;

describe("a stream managed with the CLI", { timeout: COMMANDS_MS_MAX }, () => {
  /** A running sidecar, with functions that run the CLI against it. */
  let beside: Beside;
  beforeAll(async () => {
    beside = await startBeside();
  });
  afterAll(() => beside.stop());

  it("returns GAP for a missing sequence number, and continues after an operator skips that number", async () => {
    const at = ["--operation", "ship", "--stream", "order-17"];
    expect(await beside.onceward("sequence", "get", "order-17")).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^NOT_FOUND: /),
    });
    const first = await beside.json("begin", "evt-1", ...at, "--sequence", "1");
    const token = first.value.attempt.fencingToken;
    const held = await beside.onceward("sequence", "get", "order-17");
    expect(held).toMatchObject({ code: 0, stderr: "", stdout: expect.stringMatching(/^FOUND: /) });
    expect(labels(held.stdout)).toMatchObject({ stream: "order-17", last: "0", held: expect.stringMatching(/^1, /) });
    await beside.onceward("complete", "evt-1", ...at, "--token", token, "--succeeded");

    const gap = await beside.onceward("begin", "evt-3", ...at, "--sequence", "3");
    expect(gap).toMatchObject({ code: 1, stdout: expect.stringMatching(/^GAP: /) });
    expect(labels(gap.stdout)).toMatchObject({ "next sequence": "2 of epoch 0" });

    const skip = ["sequence", "skip", "order-17", "--to", "2", "--reason", "never sent"];
    expect(await beside.onceward(...skip, "--expected-last", "0")).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^CONFLICT: /),
    });
    const skipped = await beside.onceward(...skip, "--expected-last", "1");
    expect(skipped).toMatchObject({ code: 0, stdout: expect.stringMatching(/^SKIPPED: /) });
    expect(labels(skipped.stdout)).toMatchObject({ last: "2" });
    expect(await beside.json("begin", "evt-3", ...at, "--sequence", "3")).toMatchObject({
      value: { outcome: "STARTED" },
    });
  });

  it("continues under a new name, in a namespace and an epoch, after the manual's reset", async () => {
    const values: Record<string, string> = { NEW_NAME: "renamed", NAMESPACE: "shop", EPOCH: "7", N: "2" };
    const [, command = ""] = /`onceward (sequence reset .*?)`/.exec(page("docs/reference/switching.md")) ?? [];
    const reset = command.split(" ").map((word) => values[word] ?? word);
    expect((await beside.onceward(...reset)).stdout).toMatch(/^RESET: /);
    expect((await beside.onceward(...reset)).stdout).toMatch(/^CONFLICT: .*--expected-last/);
    const at = ["--namespace", "shop", "--stream", "renamed", "--epoch", "7", "--sequence"];
    expect((await beside.json("begin", "evt-1", ...at, "1")).value.outcome).toBe("STALE");
    expect((await beside.json("begin", "evt-3", ...at, "3")).value.outcome).toBe("STARTED");
  });

  it("can be created by `sequence reset` at a sequence number above 2^53", async () => {
    const to = String(2n ** 64n - 2n);
    const reset = ["sequence", "reset", "order-18", "--to", to, "--reason", "restored from a backup"];
    expect(await beside.json(...reset)).toMatchObject({ code: 0, value: { outcome: "RESET", last: to } });
    expect(await beside.json("sequence", "get", "order-18")).toMatchObject({ value: { found: true, last: to } });
    expect(await beside.onceward(...reset)).toMatchObject({ code: 1 });
  });

  it("accepts the maximum uint64 as an epoch, but not as a sequence number", async () => {
    const highest = String(2n ** 64n - 1n);
    const reset = ["sequence", "reset", "order-19", "--reason", "r"];
    expect(await beside.json(...reset, "--to", "4", "--epoch", highest)).toMatchObject({ code: 0 });
    expect(await beside.json("sequence", "get", "order-19")).toMatchObject({ value: { epoch: highest } });
    expect(await beside.onceward(...reset, "--to", highest)).toMatchObject({ code: 2 });
  });

  it("tells a writer that it waits for a crashed one, and how to find that one", async () => {
    const at = ["--namespace", "devices", "--stream", "device-7", "--mode", "exact", "--sequence", "0"];
    await beside.onceward("begin", "crashed", ...at, "--lease", "100ms");
    const advice = expect.stringMatching(/IN_PROGRESS: .*whose outcome is unknown, see onceward list --state unknown/);
    await expect.poll(() => beside.onceward("begin", "second", ...at)).toMatchObject({ code: 1, stdout: advice });
    expect(await beside.onceward("run", "second", ...at, "--", "true")).toMatchObject({ code: 1, stderr: advice });
    expect(await beside.onceward("sequence", "list", "-n", "devices")).toMatchObject({
      stdout: expect.stringMatching(/device-7 +RESERVED .* second/),
      stderr: expect.stringContaining("Find its key with onceward list --state unknown"),
    });
    expect((await beside.onceward("list", "-n", "devices", "--state", "unknown")).stdout).toContain("crashed");
  });

  it("rejects a sequence number that is out of range", async () => {
    const wrong = await beside.onceward("sequence", "reset", "s", "--to", "-1", "--reason", "r");
    expect(wrong).toMatchObject({ code: 2, stdout: "" });
    expect(await beside.onceward("sequence", "skip", "s", "--to", String(2n ** 64n), "--reason", "r")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("whole number from 0 to 18446744073709551614"),
    });
  });
});
