/** The current code serves everything that a release has stored, and after a rollback the release serves its stores. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe } from "vitest";
import { hasTool } from "../support/tools.ts";
import { restoreBackup } from "./backup.ts";
import { billingCases } from "./billing.cases.ts";
import { storeBilling } from "./billing.ts";
import { buildIn } from "./builds.ts";
import { notesCases } from "./notes.cases.ts";
import { storeNotes } from "./notes.ts";
import { PLACES, type Place, type PlaceName } from "./places.ts";
import { portalCases } from "./portal.cases.ts";
import { storePortal } from "./portal.ts";
import { encryptionOf, RELEASES, RUNNING_RELEASES, readRelease } from "./releases.ts";
import { shopCases } from "./shop.cases.ts";
import { describeShop, storeShop } from "./shop.ts";
import { storedCases } from "./stored.cases.ts";
import { FROM_US, storeAll } from "./stored.ts";
import { supportCases } from "./support.cases.ts";
import { storeSupport } from "./support.ts";
import { ROOT, treeOf } from "./tree.ts";

const closing: (() => unknown)[] = [];
afterAll(async () => {
  for (const close of closing) await close();
});

async function open(name: PlaceName): Promise<Place> {
  const place = await PLACES[name]();
  closing.push(place.remove);
  return place;
}

const ENCRYPTED = RELEASES.flatMap(({ version, folder }) => {
  const path = join(folder, "encrypted");
  return existsSync(path) ? [{ ...readRelease(path), version: `${version} with encryption` }] : [];
});

for (const release of [...RELEASES, ...ENCRYPTED]) {
  const { version, folder, format, stored } = release;
  const encryption = format === 3 ? encryptionOf(folder) : undefined;
  const today = await buildIn(ROOT, encryption);
  const tree = treeOf(release);
  // The releases before format 2 also had no Cluster, inbox, audit log or backup.
  const isEarly = format === 1;
  const hasSupport = !version.startsWith("0.1.");
  const hasPortal = hasSupport && !version.startsWith("0.2.");
  const hasBilling = !/^0\.[1-7]\./.test(version);
  const hasNotes = !/^0\.\d\./.test(version);
  const byStore = isEarly ? {} : JSON.parse(readFileSync(join(folder, "by-store.json"), "utf8"));
  const recordedOn = (isEarly ? ["embedded", "redis"] : Object.keys(byStore)) as PlaceName[];
  const moreCases: typeof shopCases = (on, writtenBy) => {
    if (!isEarly) shopCases(on, writtenBy);
    if (hasSupport) supportCases(on);
    if (hasPortal) portalCases(on);
    if (hasBilling || writtenBy === "the newer") billingCases(on, hasBilling);
  };

  describe.each(recordedOn.filter((name) => name !== "postgres" || hasTool("postgres")))("the %s store", (name) => {
    const recorded = async () => {
      const place = await open(name);
      await place.load(folder);
      return { ...stored, ...byStore[name], serving: await place.serve(today, stored.nowUs) };
    };
    // Copies and backups leave the notes out, and the embedded store has none.
    const casesOfStore: typeof moreCases = (on, writtenBy) => {
      if (hasNotes && name !== "embedded") notesCases(on);
      moreCases(on, writtenBy);
    };
    storedCases(`that ${version} has written`, "the older build", recorded, casesOfStore);

    if (isEarly) {
      storedCases(`that ${version} has written, after an upgrade`, "the older build", async () => {
        const opened = await recorded();
        const { outcome } = await opened.serving.client.upgrade({ force: true });
        if (outcome !== "UPGRADED") throw new Error(`the upgrade returned ${outcome}`);
        return opened;
      });
    }

    if (!RUNNING_RELEASES.some(({ commit }) => commit === release.commit)) return;
    describe.skipIf(tree === undefined)("with the release out of git's history", () => {
      const rolledBack = async () => {
        const place = await open(name);
        const writing = await place.serve(today, FROM_US, format);
        if (!isEarly) await storeShop(writing);
        if (hasSupport) await storeSupport(writing);
        if (hasPortal) await storePortal(writing);
        await storeBilling(writing);
        const written = { ...(await storeAll(writing)), ...(isEarly ? {} : { shop: await describeShop(writing) }) };
        if (hasNotes && name !== "embedded") await storeNotes(writing);
        await writing.stop();
        return { ...written, serving: await place.serve(await buildIn(tree?.path ?? "", encryption), written.nowUs) };
      };
      storedCases(`that today's code has written, served by ${version}`, "the newer", rolledBack, casesOfStore);
    });
  });

  if (!isEarly) {
    const restored = async () => {
      const place = await open("embedded");
      await restoreBackup({ folder, url: place.url, nowUs: stored.nowUs });
      return { ...stored, ...byStore.redis, serving: await place.serve(today, stored.nowUs) };
    };
    storedCases(`a restored backup that ${version} has written`, "the older build", restored, moreCases);
    const merged = async () => {
      const place = await open("embedded");
      await (await place.serve(today, stored.nowUs)).stop();
      await restoreBackup({ folder, url: place.url, nowUs: stored.nowUs }, true);
      return { ...stored, ...byStore.redis, serving: await place.serve(today, stored.nowUs) };
    };
    storedCases(`a merged backup that ${version} has written`, "the older build", merged, moreCases);
  }
}
