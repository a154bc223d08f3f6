import { execFileSync, spawn } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { readSettings } from "../../../src/config/load.ts";
import { watchSettingsFile } from "../../../src/proxy/reload.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { freshFolder } from "../../support/sidecar.ts";

const TOPIC = {
  topics: [{ name: "orders", targets: ["a"] }],
  targets: { a: { url: "http://127.0.0.1:1/", sign: "none" } },
};

async function watch(initial: object) {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const file = join(folder.path, "settings");
  writeFileSync(file, JSON.stringify(initial));
  const environment = { ONCEWARD_CONFIG: file, SECRET: "a-long-test-secret" };
  const { settings } = await readSettings(environment);
  const apply = vi.fn();
  const access = { noteSettingsFile: vi.fn() };
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  onTestFinished(watchSettingsFile({ environment, settings, logger: silentLogger, access }, apply));
  const poll = async () => {
    await vi.advanceTimersByTimeAsync(1000);
    await vi.dynamicImportSettled();
    return { reloads: apply.mock.calls.length, error: access.noteSettingsFile.mock.lastCall?.[0] };
  };
  const change = (added: object) => {
    writeFileSync(file, JSON.stringify({ ...initial, ...added }));
    return poll();
  };
  return { file, poll, change };
}

it("does not reload from a pipe", async () => {
  const { file, poll } = await watch(TOPIC);
  rmSync(file);
  execFileSync("mkfifo", [file]);
  // Without a writer, a read would block this test instead of failing it.
  const writer = spawn("sh", ["-c", ': > "$0"', file]);
  onTestFinished(() => void writer.kill());
  expect(await poll()).toEqual({ reloads: 0 });
});

const PROXY = { http_listen: "127.0.0.1:0", http_upstream: "127.0.0.1:1" };
const WEBHOOK = { path: "/hook", scheme: "github", secrets: "env:SECRET" };
const STORE = { store: "embedded:/data" };

it.each([
  ["a topic and a store", {}, TOPIC, STORE],
  ["a topic and access control", {}, TOPIC, { access: "/etc/access.yaml" }],
  ["a webhook's targets and a store", PROXY, { webhooks: [{ ...WEBHOOK, targets: ["upstream"] }] }, STORE],
])("starts no inbox before a restart if one change adds %s", async (_, initial, inbox, other) => {
  const { change } = await watch(initial);
  const error = expect.stringContaining(`${Object.keys(other)}: restart the sidecar`);
  expect(await change({ ...inbox, ...other })).toEqual({ reloads: 0, error });
  expect(await change(inbox)).toEqual({ reloads: 1 });
  expect(await change({ ...inbox, ...other })).toEqual({ reloads: 2 });
});

it.each([
  ["a running inbox", TOPIC, STORE],
  ["a synchronous path", PROXY, { webhooks: [WEBHOOK], ...STORE }],
  ["a proxy's first topic", PROXY, { ...TOPIC, lease: "20s" }],
  [
    "a proxy's shared store",
    { ...PROXY, store: "redis://127.0.0.1:1" },
    { ...TOPIC, store: "redis://:new@127.0.0.1:1" },
  ],
])("reloads the file of %s although another change needs a restart", async (_, initial, added) => {
  const { change } = await watch(initial);
  expect(await change(added)).toEqual({ reloads: 1 });
});
