import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";

it("closing the client after a peer's reset does not abort the process", async () => {
  const ended = await promisify(execFile)(process.execPath, [join(import.meta.dirname, "reset-and-close.ts")]);
  expect(ended).toEqual({ stdout: "closed\n", stderr: "" });
});
