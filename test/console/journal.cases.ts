/** What finance does in the console, on a sidecar with a journal and access control. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, onTestFinished } from "vitest";
import { paste } from "../cli/process.ts";
import { eventually } from "../support/eventually.ts";
import { accessFileText, ENTRIES, TOKENS } from "../support/secured.ts";
import { freshFolder } from "../support/sidecar.ts";
import { amendCases } from "./amend.cases.ts";
import { finishedCases, lossCases } from "./finished.cases.ts";
import { type Lab, launchChromium, openTab, startLab } from "./lab.ts";
import type { Office } from "./office.ts";
import { type LabStore, type StoreName, startStore } from "./stores.ts";
import { User } from "./user.ts";
import { verifyCases } from "./verify.cases.ts";

const JOURNALED = ["payments", "large"];
const NAMESPACES = {
  ...Object.fromEntries(JOURNALED.map((name) => [name, { journal: "90d" }])),
  compact: { tombstones: "compact" },
};

export function journalCases(...stores: readonly StoreName[]): void {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchChromium();
  }, 180_000);
  afterAll(() => browser?.close());
  describe.each(stores)("with a journal on %s", { timeout: 180_000 }, (name) => cases(name, () => browser));
}

function cases(name: StoreName, browser: () => Browser): void {
  const folder = freshFolder();
  let store: LabStore;
  let lab: Lab;
  beforeAll(async () => {
    const [access, config] = [join(folder.path, "access.yaml"), join(folder.path, "onceward.yaml")];
    const callers = ENTRIES.filter(({ tokens }) => tokens).map((one) => ({ ...one, namespaces: "*" }) as const);
    writeFileSync(access, accessFileText(callers));
    writeFileSync(config, JSON.stringify({ namespaces: NAMESPACES }));
    store = await startStore(name);
    const env = { ...store.env, ONCEWARD_ACCESS: access, ONCEWARD_CONFIG: config };
    lab = await startLab(env, { inbox: false, token: TOKENS.root });
    await lab.call("AdminService/Upgrade", {});
    // On a shared store, the journal starts once every sidecar can know of it.
    for (const namespace of JOURNALED) {
      const holes = async () =>
        (await lab.call("AdminService/ListOutcomes", { namespace, finishedAfterMs: Date.now() })).holes;
      await eventually(async () => (await holes()).length === 0, { timeout: 120_000 });
    }
  }, 300_000);
  afterAll(async () => {
    await lab?.stop();
    await store?.remove();
    folder.remove();
  });
  const office: Office = {
    lab: () => lab,
    async signIn(role, path, params) {
      const url = `${lab.url}#/${path}?${new URLSearchParams({ ns: "payments", ...params })}`;
      const { page, problems } = await openTab(browser(), url, { timezoneId: "Asia/Kathmandu" });
      onTestFinished(async () => {
        await page.close();
        expect(problems).toEqual([]);
      });
      const user = new User(page);
      await user.type("Access token", TOKENS[role]);
      await user.press("Sign in");
      return user;
    },
    run: (line) => paste(`export ONCEWARD_TOKEN=${TOKENS.operator}; ${line}`, lab.sidecar.ready.listen),
  };
  finishedCases(office);
  amendCases(office);
  verifyCases(office);
  if (name === "Redis shards") lossCases(office, () => store.redis);
}
