/** The Health page's list of sidecars. */
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { ANYONE } from "../../src/service/access/identity.ts";
import { joinFleet, pod, settingsFile } from "../deployment/fleet.ts";
import { untilReady } from "../support/ready.ts";
import { main, redisLab } from "../support/redis-lab.ts";
import { AOF_ALWAYS } from "../support/redis-server.ts";
import { accessFileText, ENTRIES, TOKENS } from "../support/secured.ts";
import { awkward, flaws, launchChromium, openTab, settled, startLab } from "./lab.ts";
import { User } from "./user.ts";

vi.setConfig({ testTimeout: 240_000 });
const redis = redisLab();
let browser: Browser;
beforeAll(async () => {
  browser = await launchChromium();
}, 240_000);
afterAll(() => browser?.close());

async function openOverview(env: Record<string, string> = {}) {
  const server = await redis.server({ args: AOF_ALWAYS });
  const lab = await startLab({ ONCEWARD_STORE: server.url(), ...env }, { inbox: false });
  onTestFinished(lab.stop);
  await untilReady(lab.sidecar.ready.ops);
  const { page, problems } = await openTab(browser, lab.url);
  onTestFinished(() => page.close());
  const listed = vi.fn();
  page.on("request", (request) => request.postData()?.includes("listSidecars") && listed());
  // The page's clock moves only when the test moves it.
  await page.addInitScript("window.nowMs = 0; performance.now = () => nowMs");
  await page.reload();
  const user = new User(page);
  const visitAfter = async (ms: number) => {
    await user.open("Overview");
    await page.getByRole("heading", { name: "Overview", level: 1 }).waitFor();
    await page.evaluate(`nowMs += ${ms}`);
    await user.open("Health");
    await user.sees("Sidecars on this store");
    await settled(page);
    return page.getByRole("main").innerText();
  };
  return { server, page, problems, user, listed, visitAfter };
}

it("lists the sidecars in pages, with the rarest version first and names as text", async () => {
  const { server, page, problems, user, visitAfter } = await openOverview();
  const { indexes } = await redis.open(main(server));
  const fleet = [await joinFleet(indexes, pod(awkward("zone", 253)), "7.0.0")];
  for (let n = 0; n < 60; n++) fleet.push(await joinFleet(indexes, pod("shop-0"), "7.1.0"));
  for (const { checks } of fleet) {
    onTestFinished(() => checks.close());
    await checks.sidecars(ANYONE);
  }
  await expect.poll(() => visitAfter(60_000)).toMatch(/62 sidecars: .*1 on 7\.0\.0.*, 60 on 7\.1\.0/);
  const table = page.getByRole("table", { name: "Sidecars" });
  await user.sees("prod/zone <img src=x", table);
  expect(await table.locator("img, a").count()).toBe(0);
  expect([...problems, ...(await flaws(page))]).toEqual([]);
  await user.follow("Next page");
  await user.sees("12 rows on this page");
});

it("requests the list only on the Health page, once a minute, and says when the store does not respond", async () => {
  const { server, page, user, listed, visitAfter } = await openOverview();
  await settled(page);
  expect(listed).not.toHaveBeenCalled();
  await visitAfter(0);
  await visitAfter(59_000);
  expect(listed).toHaveBeenCalledTimes(1);
  server.hold();
  await page.evaluate("nowMs += 5000");
  await expect.poll(() => listed.mock.calls.length).toBe(2);
  await user.sees("The list is unavailable, because the store did not respond.");
  server.letGo();
  await expect.poll(() => visitAfter(60_000)).toContain("1 sidecar: 1 on");
});

it("requests no list with a tenant's token", async () => {
  const access = settingsFile(JSON.parse(accessFileText(ENTRIES.filter(({ tokens }) => tokens))));
  const { user, listed, visitAfter } = await openOverview({ ONCEWARD_ACCESS: access.ONCEWARD_CONFIG });
  await user.type("Access token", TOKENS.operator);
  await user.press("Sign in");
  expect(await visitAfter(0)).toContain("Only a credential for all namespaces can list them.");
  expect(listed).not.toHaveBeenCalled();
});
