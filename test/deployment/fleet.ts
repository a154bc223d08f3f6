/** The checks of several sidecars on one index, without servers. They follow Vitest's fake timers. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished, vi } from "vitest";
import { systemClock } from "../../src/base/clock.ts";
import { epochMs } from "../../src/base/units.ts";
import { type Environment, loadSettings } from "../../src/config/load.ts";
import { parseYaml } from "../../src/config/yaml.ts";
import { ANYONE } from "../../src/service/access/identity.ts";
import { DeploymentChecks } from "../../src/service/deployment/checks.ts";
import { InboxHub } from "../../src/service/inbox/hub.ts";
import type { IndexStore } from "../../src/store/indexes/port.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { freshFolder } from "../support/sidecar.ts";

export const GUARD = {
  ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
  ...GUARD_CHOICES,
  ONCEWARD_HTTP_UPSTREAM: "unix:/nonexistent/app.sock",
};

export const pod = (name: string, place = "prod") => ({ K8S_POD_NAME: name, K8S_NAMESPACE_NAME: place });

export function settingsFile(content: object) {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  const path = join(folder.path, "onceward.json");
  writeFileSync(path, JSON.stringify(content));
  return { ONCEWARD_CONFIG: path };
}

/** A topic `orders` with these targets. No test enqueues an event. */
export function topicWith(targets: Record<string, object>, topic: object = {}) {
  const full = Object.entries(targets).map(([name, more]) => [
    name,
    { url: "http://127.0.0.1:1/", sign: "none", ...more },
  ]);
  return {
    topics: [{ name: "orders", namespace: "default", targets: Object.keys(targets), ...topic }],
    targets: Object.fromEntries(full),
  };
}

export async function joinFleet(indexes: IndexStore, environment: Environment = {}, version = "0.9.0") {
  const { settings, hints, unknown } = loadSettings(
    { ONCEWARD_STORE: "redis+unix:///nonexistent", ...environment },
    parseYaml,
  );
  const link = { calls: 0, rowsRead: 0, failing: [] as string[] };
  const count = <Result>(name: string, call: () => Promise<Result>) => {
    link.calls++;
    return link.failing.includes(name) ? Promise.reject(new Error("unavailable")) : call();
  };
  const counted: IndexStore = {
    parts: indexes.parts,
    partOf: (slot) => indexes.partOf(slot),
    audit: (...args) => indexes.audit(...args),
    add: (...args) => count("add", () => indexes.add(...args)),
    remove: (...args) => count("remove", () => indexes.remove(...args)),
    async read(...args) {
      const rows = await count("read", () => indexes.read(...args));
      link.rowsRead += rows.length;
      return rows;
    },
  };
  const logger = { ...silentLogger, warn: vi.fn() };
  const clock = { ...systemClock, now: () => epochMs(Date.now()) };
  const inbox = new InboxHub(settings);
  const store = { indexes: counted, status: () => ({ shards: [] }) };
  const checks = new DeploymentChecks({ settings, inbox, store, clock, logger, version });
  checks.start({
    environment,
    listen: settings.listen,
    unknown: hints.filter(({ name }) => unknown.includes(name)),
  });
  return {
    checks,
    inbox,
    link,
    logger,
    begin: (namespace = "default") => checks.usage.noteBegin(namespace, true),
    kill: () => link.failing.push("add", "read", "remove"),
    /** Compares now. */
    findings: () => checks.sidecars(ANYONE).then(() => checks.findings()),
  };
}
