/** An operator sees the outbox's lag and rejected rows. */
import { expect, it, onTestFinished } from "vitest";
import { paste } from "../cli/process.ts";
import { ago, openOutbox, usePostgres } from "../outbox/lab.ts";
import { POLL } from "../service/inbox/lab.ts";
import { DAY } from "../support/commands.ts";
import { flaws, launchChromium, openTab } from "./lab.ts";
import { User } from "./user.ts";

const server = usePostgres();

it("shows a rejected row, lag and an outage in the CLI and the console", { timeout: 300_000 }, async () => {
  const topics = { otherTopics: ["mails"], outbox: { topics: ["orders", "mails"] } };
  const lab = await openOutbox(server(), { ...topics, topic: { inbox: { backlog_entries: 1 } } });
  const status = async () => (await paste(`onceward inbox status -n ${lab.namespace}`, lab.sidecar().listen)).stdout;
  const old = { body: "{}", created_at: ago(2 * DAY) };
  await lab.pause("a");
  await lab.insert(old, old, { topic: "mails", body: "{}", stream: "s", sequence: 1 }, { topic: "typo", body: "{}" });
  const codes = async () => Object.keys(await lab.warnings()).sort();
  await expect.poll(codes, POLL).toEqual(["OUTBOX_LAGGING", "OUTBOX_ROWS_REJECTED"]);
  expect([Math.round((await lab.metric("outbox_lag")) / 3600), await lab.metric("outbox_rejected")]).toEqual([48, 1]);
  const shown = await status();
  expect(shown).toMatch(/orders +onceward_outbox +2d +0 +The backlog of orders would exceed/);
  const [, select = ""] = /mails +onceward_outbox .* 1 +(SELECT.*)/.exec(shown) ?? [];
  expect(await lab.sql(select)).toEqual([{ id: "3", error: expect.stringContaining("sequence") }]);

  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const { page, problems } = await openTab(browser, `http://${lab.sidecar().web}/#/?ns=${lab.namespace}`);
  const user = new User(page);
  await user.sees("Outbox rows are delayed");
  await user.follow(/1 outbox row was rejected/);
  await user.sees(select);
  await user.sees("Not relayed", user.row("typo"));
  await user.sees("The backlog of orders would exceed");
  expect(await flaws(page)).toEqual([]);
  await lab.sql("DROP TABLE onceward_outbox");
  await user.sees("onceward schema --outbox");
  expect(await status()).toMatch(/mails +onceward_outbox +\? +\? .*onceward schema --outbox/);
  expect(problems).toEqual([]);
});
