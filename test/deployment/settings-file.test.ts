/** What a sidecar reports about its own settings file. */
import { writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { ANYONE } from "../../src/service/access/identity.ts";
import { GUARD, joinFleet, settingsFile } from "./fleet.ts";
import { indexes, simulateFleet } from "./simulation.ts";

simulateFleet();

async function startWith(content: string, more: object = {}) {
  const environment = { ...settingsFile({}), ONCEWARD_STORE: "redis+unix:///nonexistent", ...more };
  writeFileSync(environment.ONCEWARD_CONFIG, content);
  const { checks, logger } = await joinFleet(indexes, environment);
  const edit = (edited: string) => {
    writeFileSync(environment.ONCEWARD_CONFIG, edited);
    checks.noteSettingsFile(loadSettings(environment, parseYaml));
    return checks.findings();
  };
  return { checks, logger, edit };
}

describe("a proxy", () => {
  it.each(["", "# Generated\n", "log_level: info\nwebhooks:\n"])("does not start with %j", async (text) => {
    await expect(startWith(text, GUARD)).rejects.toThrow(/no webhook signature .* Restore it, or write webhooks: \[\]/);
  });

  it.each(["{}", "log_level: info", "webhooks: []"])("starts with %j, and reports nothing", async (text) => {
    expect((await startWith(text, GUARD)).checks.findings()).toEqual([]);
  });
});

it("accepts a blank file without a proxy", async () => {
  expect((await startWith("")).checks.findings()).toEqual([]);
});

describe("an edit that needs a restart", () => {
  it.each([
    ["{}", "tombstone_retention: 30d", "tombstone_retention is 30d in the settings file, but still 7d here"],
    ["{}", "retention: 2d", "retention is 2d in the settings file, but still 1d here"],
    ["{}", "retention: 9d", "; tombstone_retention is 9d"],
    ["unfinished_retention: 30d", "unfinished_retention: 60d", "unfinished_retention is 60d"],
    ["unfinished_retention: 365d", "{}", "unfinished_retention is unset in the settings file, but still 365d here"],
    ["lapse_policy: take_over", "{}", "lapse_policy is hold"],
    ["fail_open: true", "{}", "fail_open is false"],
    ["{}", "strict: true", "strict is true"],
    ["strict: false", "{}", "strict is unset"],
    ["{}", "durability: replicas:1", "durability is replicas:1 in the settings file, but still none"],
    ["durability: replicas:1", "durability: synced:1", "durability is synced:1"],
    ["{}", "namespaces: { shop: { tombstone_retention: 30d } }", "in namespace shop, tombstone_retention is 30d"],
    ["namespaces: { shop: { tombstone_retention: 2d } }", "{}", "in namespace shop, tombstone_retention is 7d"],
    ["{ namespaces: { shop: {} }, lapse_policy: take_over }", "namespaces: { shop: {} }", "lapse_policy is hold"],
  ])("from %s to %s is reported once, until it is undone", async (first, second, text) => {
    const { edit, logger } = await startWith(first);
    expect(edit(second)).toMatchObject([{ code: "PROTECTION_PENDING", message: expect.stringContaining(text) }]);
    expect(logger.warn).toHaveBeenCalledOnce();
    expect(edit(first)).toEqual([]);
  });

  it.each([
    ["{}", "tombstone_retention: 2d"],
    ["{}", "log_level: debug"],
    ["{}", "fail_open: true"],
    ["{}", "lapse_policy: take_over"],
    ["strict: true", "{}"],
    ["{}", "strict: false"],
    ["durability: synced:2", "durability: replicas:1"],
    ["durability: synced:2", "durability: synced:1"],
    ["retention: 30d", "{ retention: 30d, tombstone_retention: 20d }"],
  ])("from %s to %s is no warning", async (first, second) => {
    expect((await startWith(first)).edit(second)).toEqual([]);
  });

  it("is no warning if a variable overrides the file, because a restart would change nothing", async () => {
    const { edit } = await startWith("{}", { ONCEWARD_TOMBSTONE_RETENTION: "2d" });
    expect(edit("tombstone_retention: 30d")).toEqual([]);
  });

  it("is shown only to the callers of its namespace", async () => {
    const { checks, edit } = await startWith("{}");
    edit("namespaces: { shop: { retention: 2d } }");
    const seenBy = (name: string) => checks.warnings({ ...ANYONE, namespaces: new Set([name]) }).length;
    expect([seenBy("shop"), seenBy("mail")]).toEqual([1, 0]);
  });
});
