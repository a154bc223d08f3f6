import { existsSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { MAIN } from "../support/program.ts";
import { startProcess } from "../support/sidecar.ts";
import { launchChromium, openTab } from "./lab.ts";
import { User } from "./user.ts";

it("onceward demo --console serves an incident until Ctrl-C, then cleans up", { timeout: 240_000 }, async () => {
  const demo = await startProcess({}, [process.execPath, MAIN, "demo", "--console", "--json"]);
  onTestFinished(async () => {
    demo.signal("SIGTERM");
    await demo.exited;
  });
  const { url, export: file } = Object(demo.ready);
  await using browser = await launchChromium();
  const user = new User((await openTab(browser, url)).page);
  for (const text of ["unknown outcome", "streams are blocked", "dead letters in the inbox", "retry anomal"]) {
    await user.sees(text);
  }
  expect(existsSync(file)).toBe(true);
  demo.signal("SIGINT");
  expect(await demo.exited).toEqual({ code: 0, signal: null });
  expect([demo.stderr(), existsSync(file)]).toEqual(["", false]);
});
