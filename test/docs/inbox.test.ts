import { writeFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { freePort } from "../support/redis-server.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { follow, page, stepsOf } from "./followed.ts";
import { followQuickStart } from "./quick-start.ts";

const PAGE = page("docs/inbox.md");

it("leads from nothing to a redriven dead letter", { timeout: 180_000 }, async () => {
  expect(await followQuickStart(PAGE, "inbox")).toBe(7);
});

it("enqueues an event and shows its gap with the page's settings", async () => {
  const [, settings = ""] = /<!-- tried: settings -->\n```yaml\n([\s\S]*?)```/.exec(PAGE) ?? [];
  const folder = freshFolder();
  onTestFinished(() => killAll().finally(folder.remove));
  const unused = `127.0.0.1:${await freePort()}`;
  writeFileSync(`${folder.path}/inbox.yaml`, settings.replace("audit.example", unused));
  const sidecar = await startProcess({
    ...{ ONCEWARD_CONFIG: `${folder.path}/inbox.yaml`, ONCEWARD_STORE: `embedded:${folder.path}/store` },
    ...{ ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: unused, ONCEWARD_WEB_LISTEN: "127.0.0.1:0" },
    ...{ STRIPE_SECRET: SENDER_SECRETS.stripe, AUDIT_SECRET: SENDER_SECRETS.standard },
  });
  const steps = stepsOf(PAGE);
  expect(steps).toHaveLength(3);
  for await (const { asked, printed, prints } of follow(steps, sidecar.ready)) expect(printed, asked).toContain(prints);
});
