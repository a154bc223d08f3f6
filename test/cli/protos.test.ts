import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { run } from "../../scripts/support/run.ts";
import { freshFolder } from "../support/sidecar.ts";
import { onceward } from "./process.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

describe("onceward protos", () => {
  const target = join(folder.path, "new", "protos");
  const types = join(target, "onceward/v1/types.proto");

  it("writes and lists all files needed to generate a client", async () => {
    const { code, stdout, stderr } = await onceward(["protos", target]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    const names = ["onceward/v1/types.proto", "google/rpc/status.proto", "google/rpc/error_details.proto"];
    for (const name of names) expect(stdout).toContain(`wrote ${join(target, name)}\n`);
    expect(run("buf", ["build", target], { output: "pipe", minutesMax: 1 })).toEqual({ ok: true, output: "" });
  });

  it("does not rewrite unchanged files", async () => {
    const { code, stdout } = await onceward(["protos", target]);
    expect(code).toBe(0);
    expect(stdout).toContain(`unchanged ${types}\n`);
    expect(stdout).not.toContain("wrote");
  });

  it("overwrites a modified file only with --force", async () => {
    const text = readFileSync(types, "utf8");
    writeFileSync(types, "mine");
    expect(await onceward(["protos", target])).toEqual({
      code: 1,
      stdout: "",
      stderr: [
        `onceward: ${types} has different content`,
        "onceward: nothing was written: choose another directory, or overwrite with --force\n",
      ].join("\n"),
    });
    expect(readFileSync(types, "utf8")).toBe("mine");
    expect(await onceward(["protos", target, "--force"])).toMatchObject({ code: 0, stderr: "" });
    expect(readFileSync(types, "utf8")).toBe(text);
  });

  it("reports why it cannot write to the target directory", async () => {
    const { code, stderr } = await onceward(["protos", join(types, "below-a-file")]);
    expect({ code, stderr }).toEqual({
      code: 2,
      stderr: expect.stringMatching(/^onceward: cannot write to .*: .+\n$/),
    });
    expect(existsSync(join(types, "below-a-file"))).toBe(false);
  });
});
