/** Every way to retry work skips what is over 90 days old, until the operator confirms. */
import { afterAll, describe, expect, it } from "vitest";
import { flaws, launchChromium, openTab } from "../console/lab.ts";
import { User } from "../console/user.ts";
import { openLab } from "../service/inbox/lab.ts";
import { DAY } from "../support/commands.ts";
import { shiftWallClock } from "../support/wall-clock.ts";
import { onceward } from "./process.ts";

/** Holds a charge and dead-letters an event with the key "old", and 91 days later with the key "new". */
async function openShop() {
  // The clock starts in the past and ends at the browser's time, by which the console limits a redrive.
  const shift = shiftWallClock();
  shift(-92 * DAY);
  const lab = await openLab({ environment: { ONCEWARD_UNFINISHED_RETENTION: "365d" }, target: { max_age: "365d" } });
  const { namespace } = lab;
  const charge = (key: string, effect: () => void) =>
    lab.client().once("charge", key, effect, { namespace, waitMs: 0 });
  lab.respond = () => 500;
  for (const [n, key] of ["old", "new"].entries()) {
    shift(key === "old" ? -92 * DAY : -DAY);
    await lab.client().begin({ namespace, operation: "charge", key }, { lapsePolicy: "hold" });
    await lab.enqueue(key);
    await lab.settle({ dead: n + 1 });
  }
  shift(0);
  lab.respond = () => 200;
  const charges: string[] = [];
  return {
    lab,
    /** Retries both charges, and returns all that have run so far. */
    async charged() {
      for (const key of ["old", "new"]) await charge(key, () => void charges.push(key)).catch(() => undefined);
      return charges;
    },
    run: (...args: string[]) =>
      onceward([...args, "-n", namespace, "--reason", "checked"], {
        env: { ONCEWARD_ADDRESS: lab.sidecar().listen },
        stdin: "key,status\nold,failed\nnew,failed\n",
      }),
    async confirmedActions() {
      const { entries } = await lab.client().call("AdminService/ListAudit", { namespace });
      return entries.filter(({ details }) => details.allow_old === "true").map(({ action }) => action);
    },
  };
}

describe("the CLI", { timeout: 120_000 }, () => {
  it("retries an old record only with --allow-old, and audits that", async () => {
    const shop = await openShop();
    const resolve = ["resolve", "old", "-o", "charge", "--retry"];
    expect(await shop.run(...resolve)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/TOO_OLD.*--allow-old/),
    });
    expect(await shop.charged()).toEqual([]);
    expect(await shop.run(...resolve, "--allow-old")).toMatchObject({ code: 0 });
    expect(await shop.charged()).toEqual(["old"]);
    expect(await shop.confirmedActions()).toHaveLength(1);
  });

  it.each([
    "resolve --all --retry --yes",
    "reconcile - -o charge --key-column key --where status=paid --failed-where status=failed --apply",
  ])("skips only the old record in %s", async (command) => {
    const shop = await openShop();
    expect(await shop.run(...command.split(" "))).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/Skipped 1 old record:\n.*\nold /),
      stderr: expect.stringContaining("pass --allow-old"),
    });
    expect(await shop.charged()).toEqual(["new"]);
    expect(await shop.run(...command.split(" "), "--allow-old")).toMatchObject({ code: 0 });
    expect(await shop.charged()).toEqual(["new", "old"]);
  });

  it("redrives an old dead letter only with --allow-old, and audits that", async () => {
    const { lab, run, confirmedActions } = await openShop();
    const skipped = { code: 1, stderr: expect.stringMatching(/1 old dead letter.*--allow-old/) };
    expect(await run("inbox", "redrive", "orders", "--dry-run")).toMatchObject(skipped);
    expect(await run("inbox", "redrive", "orders")).toMatchObject(skipped);
    await lab.settle({ dead: 1 });
    expect(lab.bodies()).toEqual(["new"]);
    expect(await run("inbox", "redrive", "orders", "--allow-old")).toMatchObject({ code: 0 });
    await lab.settle();
    expect(lab.bodies()).toEqual(["new", "old"]);
    expect(await confirmedActions()).not.toEqual([]);
  });
});

describe("the console", { timeout: 240_000 }, async () => {
  const browser = await launchChromium();
  afterAll(() => browser.close());

  async function visit(path: string) {
    const shop = await openShop();
    const url = `http://${shop.lab.sidecar().web}/#/${path}&ns=${shop.lab.namespace}`;
    return { ...shop, user: new User((await openTab(browser, url)).page) };
  }

  it.each([
    ["record?operation=charge&key=old", "Allow retry…", "Allow a retry", [], "The next retry will run the effect."],
    ["records?operation=charge", "Retry all…", "Allow retries", ["new"], "1 record allowed to retry."],
  ])("asks again before it retries the old record of %s", async (path, open, confirm, young, outcome) => {
    const { user, charged } = await visit(path);
    await user.press(open);
    await user.confirm(confirm, "not at the provider");
    await user.sees("Too old to retry", user.dialog);
    expect(await flaws(user.page)).toEqual([]);
    expect(await charged()).toEqual(young);
    await user.press("Retry anyway…", user.dialog);
    await user.confirm(confirm, "no step had finished");
    await user.close(outcome);
    expect(await charged()).toEqual([...young, "old"]);
  });

  it("leaves an old dead letter out of a redrive until the operator includes it", async () => {
    const { user, lab } = await visit("queue?source=orders&target=a");
    await user.press("Redrive…");
    await user.sees("1 dead letter will be queued again", user.dialog);
    await user.press("Retry anyway…", user.dialog);
    await user.sees("2 dead letters will be queued again", user.dialog);
    await user.confirm("Redrive", "the target has neither");
    await user.close("2 dead letters queued again.");
    await lab.settle();
    expect(lab.bodies().sort()).toEqual(["new", "old"]);
    expect(user.commands.join()).toContain("--allow-old");
  });
});
