/** The current code reads every recorded journal, with its holes and amendments. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { restoreBackup } from "./backup.ts";
import { buildIn } from "./builds.ts";
import { JOURNALS, readStoredJournal } from "./journal.ts";
import { PLACES, type PlaceName } from "./places.ts";
import { readRecording } from "./recording.ts";
import { ROOT } from "./tree.ts";

describe.each(readdirSync(JOURNALS))("the journal that %s has written", { timeout: 120_000 }, (version) => {
  const folder = join(JOURNALS, version);
  const { nowUs, read } = readRecording<{ nowUs: number; read: Record<string, unknown[]> }>(folder, "journal");

  async function open(name: PlaceName, isRestored = false) {
    const place = await PLACES[name]();
    onTestFinished(place.remove);
    if (isRestored) await restoreBackup({ folder, url: place.url, nowUs, expiresHolds: () => true });
    else await place.load(folder);
    const serving = await place.serve(await buildIn(ROOT), nowUs);
    onTestFinished(serving.stop);
    return readStoredJournal(serving, nowUs);
  }

  it.each(Object.keys(PLACES) as PlaceName[])("opens whole on the store %s", async (name) => {
    expect([read.outcomes?.length, read.holes?.length]).toEqual([6, 6]);
    expect(await open(name)).toMatchObject(read);
  });

  it("is restored whole from its backup", async () => {
    expect(await open("embedded", true)).toMatchObject({ ...read, holes: expect.arrayContaining(read.holes ?? []) });
  });
});
