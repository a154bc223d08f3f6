import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { buildConsole } from "../../scripts/support/console-bundle.ts";
import { ROOT } from "../../scripts/support/run.ts";

// The bundler rewrites only syntax, and the other tests run in a current Chromium.
it("the console's code calls nothing newer than ES2024, which the oldest supported browsers would lack", async () => {
  const { inputs } = await buildConsole();
  const options = ["--project", "console", "--lib", "es2024,dom", "--pretty", "false", "--listFiles"];
  const lines = spawnSync("node_modules/.bin/tsc", options, { cwd: ROOT, encoding: "utf8" }).stdout.split("\n");
  expect(lines).toContainEqual(expect.stringMatching(/src\/reconcile\/reconcile\.ts$/));
  // Type imports add files of the sidecar, which may use anything.
  expect(lines.filter((line) => inputs.some((input) => line.startsWith(`${input}(`)))).toEqual([]);
});
