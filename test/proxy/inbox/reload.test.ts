import { execFileSync, spawn } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { readSettings } from "../../../src/config/load.ts";
import { watchSettingsFile } from "../../../src/proxy/reload.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { freshFolder } from "../../support/sidecar.ts";

it("reloads a regular file, but not a pipe", async () => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const file = join(folder.path, "settings");
  writeFileSync(file, "{}");
  const environment = { ONCEWARD_CONFIG: file };
  const { settings } = await readSettings(environment);
  const [apply, access] = [vi.fn(), { noteSettingsFile: vi.fn(), noteRestartNeeded: vi.fn() }];
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const watched = { environment, settings, logger: silentLogger, access, deployment: { noteSettingsFile() {} } };
  onTestFinished(watchSettingsFile(watched, apply));
  const poll = async () => {
    await vi.advanceTimersByTimeAsync(1000);
    await vi.dynamicImportSettled();
    return { reloads: apply.mock.calls.length, error: access.noteSettingsFile.mock.lastCall?.[0] };
  };
  writeFileSync(file, "topics: []");
  expect(await poll()).toEqual({ reloads: 1 });

  rmSync(file);
  execFileSync("mkfifo", [file]);
  // Without a writer, a read would block this test instead of failing it.
  const writer = spawn("sh", ["-c", ': > "$0"', file]);
  onTestFinished(() => void writer.kill());
  expect(await poll()).toEqual({ reloads: 1 });
});
