import { expect, it } from "vitest";
import { systemClock } from "../../src/base/clock.ts";
import { loadSettings } from "../../src/config/load.ts";
import { ANYONE } from "../../src/service/access/identity.ts";
import { InboxHub } from "../../src/service/inbox/hub.ts";
import { OutboxStatus } from "../../src/service/outbox/status.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { settingsFile, topicWith } from "../deployment/fleet.ts";

it("does not name another namespace's topic whose rows wait in the same table", () => {
  const file = { ...topicWith({ a: {} }), outbox: { url: "env:SHOP_URL", topics: ["orders"] } };
  file.topics.push({ name: "payroll", targets: ["a"], ...{ namespace: "staff" } });
  const environment = { ...settingsFile(file), SHOP_URL: "postgres://nobody@127.0.0.1:1/none" };
  const { settings } = loadSettings(environment, JSON.parse);
  const deps = { inbox: new InboxHub(settings), clock: systemClock, logger: silentLogger };
  const status = new OutboxStatus(deps, settings.outbox!);
  const namedTo = (namespaces: "*" | Set<string>, ...topics: string[]) => {
    status.noteBacklogs(topics.map((topic) => ({ topic, lagMs: 3_600_000, rejected: 0 })));
    return status.warnings({ ...ANYONE, namespaces }).map(({ message }) => /rows of (.*) in /.exec(message)?.[1]);
  };
  expect(namedTo("*", "payroll", "typo")).toEqual(["payroll, typo"]);
  expect(namedTo(new Set(["default"]), "payroll", "typo")).toEqual(["typo"]);
  expect(namedTo(new Set(["default"]), "payroll")).toEqual([]);
  expect(namedTo(new Set(["other"]), "typo")).toEqual([]);
});
