import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { readSettings } from "../../../src/config/load.ts";
import { type Reloaded, watchSettingsFile } from "../../../src/proxy/reload.ts";
import { freshFolder } from "../../support/sidecar.ts";

it("applies changed settings once the files that they name exist, and logs each error once", async () => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const at = (name: string) => join(folder.path, name);
  const write = (target: object) => {
    const targets = { a: { url: "http://127.0.0.1:1/", sign: "none", ...target } };
    writeFileSync(at("settings"), JSON.stringify({ targets, topics: [{ name: "orders", targets: ["a"] }] }));
  };
  write({});
  const environment = { ONCEWARD_CONFIG: at("settings") };
  const { settings } = await readSettings(environment);
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const access = { noteSettingsFile() {}, noteRestartNeeded() {} };
  const applied: Reloaded[] = [];
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const watched = { environment, settings, logger, access, deployment: { noteSettingsFile() {} } };
  onTestFinished(watchSettingsFile(watched, (reloaded) => applied.push(reloaded)));
  const wait = async () => {
    for (let second = 0; second < 10; second++) {
      await vi.advanceTimersByTimeAsync(1000);
      await vi.dynamicImportSettled();
    }
  };

  write({ sign: "standard", secrets: `file:${at("secret")}`, headers: { "X-Api-Key": `file:${at("key")}` } });
  await wait();
  expect([applied.length, logger.error.mock.calls.length]).toEqual([0, 1]);
  writeFileSync(at("secret"), `whsec_${Buffer.alloc(32, 7).toString("base64")}`);
  await wait();
  expect(applied).toEqual([]);
  writeFileSync(at("key"), "the key");
  await wait();
  expect(applied.map(({ targets }) => targets.get("a")?.header_values)).toEqual([["the key"]]);
});
