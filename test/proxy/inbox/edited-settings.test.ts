import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { readSettings } from "../../../src/config/load.ts";
import { watchSettingsFile } from "../../../src/proxy/reload.ts";
import { Access } from "../../../src/service/access/access.ts";
import { silentLogger } from "../../../src/telemetry/logger.ts";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { freshFolder } from "../../support/sidecar.ts";

const WEBHOOK = "webhooks:\n  - path: /hook\n    scheme: github\n    secrets: env:SECRET\n";
const INBOX = `${WEBHOOK}    targets: [upstream]\n`;
const TOPIC = `topics: [{name: orders, namespace: default, targets: [a]}]
targets: {a: {url: 'http://127.0.0.1:1/', sign: none}}
`;
const STORE = "store: redis://:first@redis.invalid\n";

/** Returns a function that replaces the file, and returns the number of sources in use and the warnings' codes. */
async function watched(
  first: string,
  { isApplied = true, hasProxy = true, logger = silentLogger, choices = GUARD_CHOICES as object } = {},
) {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const file = join(folder.path, "settings");
  writeFileSync(file, first);
  const proxy = { ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ...choices, ONCEWARD_HTTP_UPSTREAM: "127.0.0.1:1" };
  const environment = { ...(hasProxy && proxy), ONCEWARD_CONFIG: file, SECRET: "a".repeat(32) };
  const { settings } = await readSettings(environment);
  const access = new Access({ settings, files: undefined, logger: silentLogger, clock: systemClock });
  const apply = vi.fn();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const deps = { environment, settings, logger, access, deployment: { noteSettingsFile() {} } };
  onTestFinished(watchSettingsFile(deps, isApplied ? apply : undefined));
  return async (content: string | Buffer) => {
    writeFileSync(`${file}.new`, content);
    renameSync(`${file}.new`, file);
    await vi.advanceTimersByTimeAsync(1000);
    await vi.dynamicImportSettled();
    const { webhooks, topics } = apply.mock.lastCall?.[0] ?? settings;
    return [webhooks.length + topics.length, ...access.warnings().map(({ code }) => code)];
  };
}

describe("an emptied settings file", () => {
  it.each([
    ["nothing", ""],
    ["blank lines", " \r\n\r\n"],
    ["comments", "# Generated\n# webhooks:\n"],
    ["a byte order mark", "\ufeff"],
    ["a document marker", "---\n# Source: settings.yaml\n"],
    ["the null of a failed query", "null\n"],
    ["a blank line in UTF-16", Buffer.from("\ufeff\r\n", "utf16le")],
    ["zero bytes after a crash", Buffer.alloc(64)],
  ])("keeps the settings if it contains %s", async (_, content) => {
    const edit = await watched(WEBHOOK);
    expect(await edit(content)).toEqual([1, "RELOAD_FAILED"]);
    expect(await edit(WEBHOOK)).toEqual([1]);
  });

  it("is rejected without a proxy only while settings from the file are in use, and {} removes them", async () => {
    const edit = await watched("", { hasProxy: false });
    expect(await edit("# nothing yet\n")).toEqual([0]);
    expect(await edit(TOPIC)).toEqual([1]);
    expect(await edit("")).toEqual([1, "RELOAD_FAILED"]);
    expect(await edit("\n")).toEqual([1, "RELOAD_FAILED"]);
    expect(await edit("{}")).toEqual([0]);
    expect(await edit("")).toEqual([0]);
  });

  it("is reported by a sidecar that only checks its file", async () => {
    const edit = await watched(STORE, { isApplied: false });
    expect(await edit("")).toEqual([0, "RELOAD_FAILED"]);
  });
});

describe("a settings file without a webhook that is in use", () => {
  const HEAD = "log_level: info\n";
  const SECOND = "  - { path: /second, scheme: github, secrets: env:SECRET }\n";
  it.each([
    ["is cut before them", HEAD, [2], ["webhook /hook, webhook /second"]],
    ["is cut at them", `${HEAD}webhooks:\n`, [2, "RELOAD_FAILED"], []],
    ["is cut between them", HEAD + WEBHOOK, [2], ["webhook /second"]],
    ["renames one", HEAD + WEBHOOK + SECOND.replace("second", "third"), [3], ["webhook /second"]],
    ["adds a slash to one", HEAD + WEBHOOK + SECOND.replace("second", "second/"), [2], []],
    ["makes one an upstream path", HEAD + WEBHOOK + SECOND.replace("/second", "/third, upstream: /second"), [2], []],
    ["lists none", `${HEAD}webhooks: []\n`, [0], []],
  ])("leaves no path unverified by accident if it %s", async (_, content, state, pending) => {
    const logger = { ...silentLogger, warn: vi.fn() };
    const edit = await watched(HEAD + WEBHOOK + SECOND, { logger });
    expect(await edit(content)).toEqual(state);
    expect(logger.warn.mock.calls.flatMap(([, message]) => message.split("apply changes to: ")[1] ?? [])).toEqual(
      pending,
    );
    expect(await edit(`${content}\n`)).toEqual(state);
  });
});

it("does not apply a route with a jwt scope before its audience", async () => {
  const http = (more: string) => `http: { jwks: /nonexistent, ${more} }\n`;
  const edit = await watched(http(""));
  expect(await edit(http("audience: [pay], routes: [{ scope: jwt:sub }]"))).toEqual([0, "RELOAD_FAILED"]);
  expect(await edit(http("audience: [], routes: [{ scope: jwt:sub }]"))).toEqual([0]);
});

describe("another store in the settings file", () => {
  it.each([
    ["a first inbox", "{}", INBOX],
    ["a first topic", "{}", TOPIC],
    ["an existing inbox", INBOX, INBOX],
  ])("is reported with %s, which is applied", async (_, first, second) => {
    const edit = await watched(first);
    expect(await edit(STORE + second)).toEqual([1, "RESTART_NEEDED"]);
    expect(await edit(second)).toEqual([1]);
  });

  it("stays reported after a failed reload, and after the inbox is removed, because its events remain", async () => {
    const edit = await watched("{}");
    await edit(STORE + INBOX);
    expect(await edit("")).toEqual([1, "RELOAD_FAILED", "RESTART_NEEDED"]);
    expect(await edit(`${STORE}webhooks: []`)).toEqual([0, "RESTART_NEEDED"]);
  });

  it("is reported if the same edit removes the inbox that the sidecar started with", async () => {
    const edit = await watched(INBOX);
    expect(await edit(`${STORE}webhooks: []`)).toEqual([0, "RESTART_NEEDED"]);
  });

  it.each([
    ["without an inbox", "{}", STORE + WEBHOOK, true],
    ["if only its password differs", STORE + INBOX, STORE.replace("first", "second") + INBOX, true],
    ["if the topic waits for the restart too", "{}", STORE + TOPIC, false],
  ])("is not reported %s", async (_, first, second, isApplied) => {
    const edit = await watched(first, { isApplied });
    expect(await edit(second)).toEqual([isApplied ? 1 : 0]);
  });
});

describe("a choice that is missing", () => {
  const OFF = "http: {routes: [{mode: off}]}\n";
  const CHOSEN = "http_scope: shared\nhttp_retry_on: none\n";

  it("keeps a reload from starting a guard, also when the new file has it", async () => {
    const edit = await watched(OFF, { choices: {} });
    expect(await edit(WEBHOOK)).toEqual([0, "RELOAD_FAILED"]);
    expect(await edit(CHOSEN + WEBHOOK)).toEqual([0, "RELOAD_FAILED"]);
    expect(await edit(OFF + WEBHOOK)).toEqual([1]);
  });

  it("is reported before the next start would fail", async () => {
    const edit = await watched(CHOSEN, { choices: {} });
    expect(await edit(CHOSEN + WEBHOOK)).toEqual([1]);
    expect(await edit(WEBHOOK)).toEqual([1, "RELOAD_FAILED"]);
  });

  it("keeps a reload from adding a webhook or topic without a namespace to a shared store", async () => {
    const edit = await watched(STORE + OFF, { choices: {} });
    expect(await edit(`${STORE}${OFF}http_namespace: shop\n${WEBHOOK}`)).toEqual([0, "RELOAD_FAILED"]);
    expect(await edit(OFF + TOPIC.replace(" namespace: default,", ""))).toEqual([0, "RELOAD_FAILED"]);
    expect(await edit(`${STORE}${OFF}${WEBHOOK}    namespace: shop\n${TOPIC}`)).toEqual([2]);
  });
});
