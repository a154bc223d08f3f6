/** An operator finds dropped events, and does what the screen says. */
import { expect, it, onTestFinished } from "vitest";
import { paste } from "../cli/process.ts";
import { linesOf, page as textOf } from "../docs/followed.ts";
import { enqueueInTurn, HMAC, send } from "../service/inbox/dropped/steps.ts";
import { openLab } from "../service/inbox/lab.ts";
import { DAY } from "../support/commands.ts";
import { flaws, launchChromium, openTab } from "./lab.ts";
import { User } from "./user.ts";

async function restartedCounter() {
  const lab = await openLab({ topic: { order: "newer" } });
  await enqueueInTurn(lab, "old-500", "new-1", "new-2");
  return lab;
}

it("sends only the chosen stale event from the console, and only once", { timeout: 300_000 }, async () => {
  const lab = await restartedCounter();
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const { page, problems } = await openTab(browser, `http://${lab.sidecar().web}/#/?ns=${lab.namespace}`);
  const user = new User(page);
  await user.follow(/events dropped/i);
  await user.sees("If the sender's counter restarted");
  await user.follow("Open its queue in the inbox");
  await user.follow("orders");
  await user.press("Replay…");
  await user.sees("2 are stale, and will be dropped again", user.dialog);
  await page.keyboard.press("Escape");
  await user.follow(/Stale events\s*2/);
  await user.sees("#2 in s");
  expect(await flaws(page)).toEqual([]);
  await user.follow("new-2");
  await user.sees("Dropped as stale");
  await user.press("Send anyway…");
  await user.sees("can overwrite newer state", user.dialog);
  await user.confirm("Send", "test");
  await user.close("1 event queued");
  await lab.settle();
  expect((await paste(user.commands[0] ?? "", lab.sidecar().listen)).stdout).toContain("queued 0 events");
  await page.reload();
  await user.sees("Stale, sent anyway");
  expect(await page.getByRole("button", { name: "Send anyway…" }).count()).toBe(0);
  await page.goBack();
  await user.sees("Stale, sent anyway", user.row("new-2"));
  await user.sees("Dropped as stale", user.row("new-1"));
  expect([lab.bodies(), problems]).toEqual([["old-500", "new-2"], []]);
});

it("shows stale events in each command, and prints one that sends only the chosen event", async () => {
  const lab = await restartedCounter();
  const run = async (line = "") => (await paste(line, lab.sidecar().listen)).stdout;
  const inbox = (words: string) => run(`onceward inbox ${words} --namespace ${lab.namespace}`);
  expect(await inbox("status")).toContain("this sidecar has dropped 2 as stale");
  const list = /onceward inbox list .*--namespace \S+/.exec(await run("onceward info"))?.[0];
  expect(await run(list)).toMatch(/new-1 .* STALE .*\nnew-2 .* STALE /);
  expect(await inbox("replay orders --target a --dry-run")).toMatch(/2 stale, .*again: see inbox list --state stale/);
  expect(await run(`onceward find new-2 --stream s --namespace ${lab.namespace}`)).toContain("or dropped as stale");
  const shown = await inbox("show orders new-2");
  expect(shown).toMatch(/^a +STALE.*can overwrite newer state/ms);
  await run(/onceward inbox replay .*/.exec(shown)?.[0]);
  await lab.settle();
  expect(lab.bodies()).toEqual(["old-500", "new-2"]);
  const sent = await inbox("show orders new-2");
  expect(sent).toMatch(/^a +STALE \(sent anyway\)/m);
  expect(sent).not.toContain("onceward inbox replay");
  expect(await run(list)).toMatch(/new-1 .* STALE +0 .*\nnew-2 .* STALE \(sent anyway\) /);
});

it("says how to send an event whose stream is shown truncated", { timeout: 300_000 }, async () => {
  const lab = await openLab({ webhook: { ...HMAC, stream: "json:/stream", sequence: "json:/id", order: "newer" } });
  const stream = `s${"🎉".repeat(80)}`;
  for (const id of [2, 1]) await send(lab, { id, stream }).finally(lab.settle);
  const run = async (line = "") => (await paste(line, lab.sidecar().listen)).stdout;
  const show = `onceward inbox show /hook --namespace ${lab.namespace}`;
  const missed = await run(`${show} 1 --stream s${"🎉".repeat(63)} 2>&1 || true`);
  expect(missed).toContain("pass --id with the eventId from inbox list --json");
  const listed = await run(`onceward inbox list --json --state stale --namespace ${lab.namespace}`);
  const shown = await run(`${show} --id=${/"eventId": ?"([^"]+)"/.exec(listed)?.[1]}`);
  expect(shown).toContain("The stream may be truncated");

  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const url = `http://${lab.sidecar().web}/#/event?ns=${lab.namespace}&source=/hook&key=1`;
  const user = new User((await openTab(browser, url)).page);
  await user.press("Send anyway…");
  await user.sees("The stream may be truncated", user.dialog);

  await run(/onceward inbox replay .*/.exec(shown)?.[0].replace(/--stream=\S+/, `--stream=${stream}`));
  await lab.settle();
  expect(lab.bodies("hook").map((body) => JSON.parse(body).id)).toEqual([2, 1]);
});

it("delivers the events behind a time in the future with the runbook's commands", async () => {
  const lab = await openLab({ topic: { order: "newer" } });
  const now = Date.now();
  const keys = [now, now + DAY, now + 1, now + 2].map((time) => `at-${time}`);
  await enqueueInTurn(lab, ...keys);
  const lines = linesOf(textOf("docs/reference/inbox-recovery.md"), "stream-reset").join("\n");
  const own = lines.replaceAll("audit", "a").replaceAll("device-7", "s").replaceAll("payments", lab.namespace);
  await paste(`LAST=${now + DAY}; CORRECT=${now}; ${own}`, lab.sidecar().listen);
  await lab.settle();
  expect(lab.bodies()).toEqual(keys);
});
