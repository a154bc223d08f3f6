/** The current code serves everything that a release has stored. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe } from "vitest";
import { RUNNING_MS } from "../../src/store/port.ts";
import { hasTool } from "../support/tools.ts";
import { restoreBackup } from "./backup.ts";
import { billingCases } from "./billing.cases.ts";
import { buildIn } from "./builds.ts";
import { notesCases } from "./notes.cases.ts";
import { PLACES, type Place, type PlaceName } from "./places.ts";
import { portalCases } from "./portal.cases.ts";
import { readRecording } from "./recording.ts";
import { encryptionOf, RELEASES, readRelease } from "./releases.ts";
import { shopCases } from "./shop.cases.ts";
import { type Opened, storedCases } from "./stored.cases.ts";
import { supportCases } from "./support.cases.ts";
import { ROOT } from "./tree.ts";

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
  // The releases before format 2 also had no Cluster, inbox, audit log or backup.
  const isEarly = format === 1;
  const hasSupport = !version.startsWith("0.1.");
  const hasPortal = hasSupport && !version.startsWith("0.2.");
  const hasBilling = !/^0\.[1-7]\./.test(version);
  const hasNotes = !/^0\.\d\./.test(version);
  const byStore: Partial<Record<PlaceName, Partial<Opened>>> = isEarly ? {} : readRecording(folder, "by-store");
  const recordedOn = (isEarly ? ["embedded", "redis"] : Object.keys(byStore)) as PlaceName[];
  const moreCases: typeof shopCases = (on) => {
    if (!isEarly) shopCases(on);
    if (hasSupport) supportCases(on);
    if (hasPortal) portalCases(on);
    if (hasBilling) billingCases(on);
  };

  describe.each(recordedOn.filter((name) => name !== "postgres" || hasTool("postgres")))("the %s store", (name) => {
    const recorded = async () => {
      const place = await open(name);
      await place.load(folder);
      // The first build did not record its shutdown, so format 1 is raised only when it no longer counts as running.
      if (version === "0.1.0" && name === "redis") {
        await (await place.serve(today, stored.nowUs + RUNNING_MS * 1000)).stop();
      }
      return { ...stored, ...byStore[name], serving: await place.serve(today, stored.nowUs) };
    };
    // Copies and backups leave the notes out, and the embedded store has none.
    const casesOfStore: typeof moreCases = (on) => {
      if (hasNotes && name !== "embedded") notesCases(on);
      moreCases(on);
    };
    storedCases(`that ${version} has written`, recorded, casesOfStore);
  });

  if (!isEarly) {
    // With an explicit `unfinished_retention`, a copy changes no date. holds.ci.test.ts has the default.
    const backup = { folder, nowUs: stored.nowUs, expiresHolds: () => true };
    const restored = async () => {
      const place = await open("embedded");
      await restoreBackup({ ...backup, url: place.url });
      return { ...stored, ...byStore.redis, serving: await place.serve(today, stored.nowUs) };
    };
    storedCases(`a restored backup that ${version} has written`, restored, moreCases);
    const merged = async () => {
      const place = await open("embedded");
      await (await place.serve(today, stored.nowUs)).stop();
      await restoreBackup({ ...backup, url: place.url }, true);
      return { ...stored, ...byStore.redis, serving: await place.serve(today, stored.nowUs) };
    };
    storedCases(`a merged backup that ${version} has written`, merged, moreCases);
  }
}
