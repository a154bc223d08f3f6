/**
 * Takes a screenshot of every page of the console, light and dark, wide and narrow, and checks each with axe-core.
 *
 *   npx node scripts/console-screenshots.ts FOLDER [empty] [incident] [awkward] [large] [readme]
 *
 * `awkward` has the longest keys, HTML and right-to-left text in every field, and `large` 100,000 unfinished records.
 * `readme` runs the demo's traffic for five minutes and replaces docs/console.png. It is not taken by default.
 */
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { Page } from "playwright-core";
import { keepBusy, providerExport, stageIncident } from "../src/demo/incident.ts";
import {
  addUnknown,
  awkward,
  flaws,
  type Lab,
  launchChromium,
  openTab,
  pagesOf,
  settled,
  stageStatement,
  startLab,
} from "../test/console/lab.ts";
import { ROOT } from "./support/run.ts";

const VIEWS = [
  [1280, "light"],
  [1280, "dark"],
  [390, "light"],
  [390, "dark"],
] as const;
/** The dialog that is opened on a page, by its button. */
const DIALOGS: Readonly<Record<string, string>> = {
  record: "Mark succeeded…",
  resolved: "Amend…",
  records: "Retry all…",
  queue: "Replay…",
};

const [folder, ...given] = process.argv.slice(2);
if (folder === undefined) throw new Error("name the folder for the screenshots");
const browser = await launchChromium();
try {
  for (const set of given.length > 0 ? given : ["empty", "incident", "awkward", "large"]) await takeSet(folder, set);
} finally {
  await browser.close();
}

async function takeSet(into: string, set: string): Promise<void> {
  const lab = await startLab(set === "empty" ? {} : { ONCEWARD_JOURNAL: "90d" }, { inbox: set !== "empty" });
  try {
    const text = set === "awkward" ? awkward : undefined;
    if (set !== "empty") await stageIncident(lab.call, text);
    if (set === "large") await addUnknown(lab.call, 100_000);
    if (set === "readme") {
      await keepBusy(lab.call, AbortSignal.timeout(320_000));
      const { page } = await openTab(browser, lab.url, { viewport: { width: 1280, height: 1064 } });
      await settled(page);
      await pause(1000);
      return void (await page.screenshot({ path: join(ROOT, "docs/console.png") }));
    }
    const { page, problems } = await openTab(browser, lab.url);
    for (const [name, fragment] of Object.entries(pagesOf(text))) {
      await page.goto(lab.url + fragment);
      await takeViews(page, join(into, `${set}-${name}`));
      if (set !== "empty" && name === "reconcile") await takeComparison(page, join(into, `${set}-comparison`), text);
      if (set === "empty" || DIALOGS[name] === undefined) continue;
      await page.getByRole("button", { name: DIALOGS[name] }).click();
      await takeViews(page, join(into, `${set}-${name}-dialog`));
      await page.keyboard.press("Escape");
    }
    if (set === "incident" || set === "awkward") await takeRun(page, lab.url, join(into, set));
    if (set === "incident" || set === "awkward") await takeJournal(page, lab, join(into, set), text);
    report(set, problems);
  } finally {
    await lab.stop();
  }
}

/** Selects rows and acts on them, which puts a run in the audit log. */
async function takeRun(page: Page, url: string, name: string): Promise<void> {
  await page.goto(`${url}#/records?ns=payments&state=unknown&from=2020-01-01T00:00:00Z`);
  for (const row of [0, 2]) await page.locator("tbody").getByRole("checkbox").nth(row).check();
  await takeViews(page, `${name}-selection`);
  await page.getByRole("button", { name: "Fail selected…" }).click();
  await page.getByLabel("Reason").fill("declined by the bank");
  await page.getByLabel("Your name").fill("on-call");
  await takeViews(page, `${name}-selection-dialog`);
  await page.getByRole("button", { name: "Resolve as failed" }).click();
  await page.getByRole("link", { name: "Show the run" }).click();
  await takeViews(page, `${name}-run`);
  await page.goto(`${url}#/audit?ns=payments`);
  await takeViews(page, `${name}-audit-with-run`);
}

/** Verifies a statement, amends one of its records, and lists a period with a hole. */
async function takeJournal(page: Page, lab: Lab, name: string, text?: typeof awkward): Promise<void> {
  const from = new Date().toISOString();
  const buffer = Buffer.from(await stageStatement(lab.call, "transfer", text));
  await page.goto(`${lab.url}#/verify?ns=payments&operation=transfer`);
  await page.getByLabel("Export starts").fill(from);
  await page.getByLabel("Export is complete until").fill(new Date().toISOString());
  await page.getByLabel("Margin in minutes").fill("0");
  await page.getByRole("button", { name: "Use this period" }).click();
  await page.getByLabel("CSV file").setInputFiles({ name: "bank.csv", mimeType: "text/csv", buffer });
  await page.getByLabel("Meaning of Status Returned").selectOption("failed");
  await takeViews(page, `${name}-verification`, 4000);
  await page.getByRole("link", { name: /^returned/ }).click();
  await page.getByRole("button", { name: "Amend…" }).click();
  await page.getByLabel("New state").selectOption("FAILED");
  await page.getByLabel("Result", { exact: true }).selectOption("replace");
  await page.getByLabel("New result").fill('{"returned": true}');
  await page.getByLabel("Reason").fill("returned by the bank");
  await takeViews(page, `${name}-amend-dialog`);
  await page.getByRole("button", { name: "Amend", exact: true }).click();
  await page.getByRole("button", { name: "Close" }).click();
  await takeViews(page, `${name}-amended`);
  await page.goto(`${lab.url}#/finished?ns=payments&operation=transfer&from=2020-01-01T00:00:00Z`);
  await takeViews(page, `${name}-finished-with-hole`);
}

async function takeComparison(
  page: Page,
  name: string,
  text = (same: string, _bytesMax: number) => same,
): Promise<void> {
  const csv = providerExport().replace(/order-\d+/g, (key) => `"${text(key, 512).replaceAll('"', '""')}"`);
  await page
    .getByLabel("CSV file")
    .setInputFiles({ name: text("export.csv", 200), mimeType: "text/csv", buffer: Buffer.from(csv) });
  await page.getByLabel("Meaning of Status Declined").selectOption("failed");
  await takeViews(page, name);
}

async function takeViews(page: Page, name: string, height = 1600): Promise<void> {
  for (const [width, colorScheme] of VIEWS) {
    await page.setViewportSize({ width, height: 844 });
    await page.emulateMedia({ colorScheme });
    await settled(page);
    const fullPage = !name.endsWith("dialog");
    const clip = { x: 0, y: 0, width, height };
    await page.screenshot({ path: `${name}-${width}-${colorScheme}.png`, fullPage, clip });
    report(`${name} ${width} ${colorScheme}`, await flaws(page));
  }
}

function report(where: string, problems: readonly string[]): void {
  for (const problem of problems) process.stderr.write(`${where}: ${problem}\n`);
  if (problems.length > 0) process.exitCode = 1;
}
