/**
 * A journal with every kind of row and mark, as 0.12.0 first stored it. To record a later format in a new folder, run
 * `npx node test/contract/journal.ts FOLDER`.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { JOURNAL_LONG_MS } from "../../src/domain/operator/journal.ts";
import type { Mark } from "../../src/domain/operator/journal-marks.ts";
import { readMarks, writeMark } from "../../src/service/journal/marks.ts";
import { DAY, LEASE, result } from "../support/commands.ts";
import { plain } from "../support/plain.ts";
import { subjectOf } from "../support/subject.ts";
import { saveBackup } from "./backup.ts";
import { buildIn, type Serving } from "./builds.ts";
import { PLACES, type PlaceName } from "./places.ts";
import { writeRecording } from "./recording.ts";
import { FROM_US } from "./stored.ts";
import { ROOT } from "./tree.ts";

export const JOURNALS = join(import.meta.dirname, "stored-journals");
const namespace = "payouts";

const START = FROM_US / 1000;
const MARKS: readonly Mark[] = [
  { kind: "covered", namespace, from: START - 9000, to: START - 8000, keepMs: DAY },
  { kind: "switch", namespace, at: START - 7000, keepMs: 90 * DAY, from: START - 6000 },
  { kind: "hole", namespace, reason: "NOT_WRITTEN", from: START - 5000, to: START - 4500 },
  { kind: "merged", from: START - 4000, to: START - 3500, except: ["other"] },
  { kind: "lost", from: START - 3000, to: START - 2500 },
  { kind: "switch", namespace, at: START - 2000, keepMs: 0, from: START - 1000 },
  { kind: "switch", namespace, at: START - 1500, keepMs: 90 * DAY, from: START - 500 },
];

async function storeJournal({ store, pass }: Serving): Promise<void> {
  for (const mark of MARKS) await writeMark(store.indexes, mark);
  const run = async (key: string, tookMs: number) => {
    const effect = subjectOf({ store } as never, { namespace, operation: "payout", key }); // it uses only the store
    const { token } = (await effect.start()).record;
    await pass(tookMs);
    return { ...effect, token };
  };
  const journal = true;
  for (const [key, tookMs, parts] of [
    ['paid "once" é', 5, {}],
    ["declined", 5, { kind: "failed" }],
    ["late", LEASE, {}],
    ["looked up", LEASE, { lookedUp: true }],
  ] as const) {
    const { finish, token } = await run(key, tookMs);
    await finish(token, { ...parts, journal });
  }
  await (await run("resolved", JOURNAL_LONG_MS)).resolve({ resolution: "succeeded", journal });
  const { finish, resolve, token } = await run("amended", 5);
  await finish(token, { journal });
  await pass(5);
  await resolve({
    resolution: "failed",
    result: result({ body: Buffer.from("returned") }),
    token,
    amends: true,
    journal,
  });
}

/** What a build reads from the store, as plain JSON. */
export async function readStoredJournal({ client, store }: Serving, nowUs: number): Promise<unknown> {
  const { outcomes } = await client.listOutcomes({ namespace });
  const holes = (await readMarks(store.indexes)).holes(namespace, nowUs / 1000);
  const { record } = await client.get({ address: { namespace, operation: "payout", key: "amended" } });
  return plain({ outcomes, holes, amended: { state: record?.state, result: record?.result } });
}

async function record(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const build = await buildIn(ROOT);
  for (const name of Object.keys(PLACES) as PlaceName[]) {
    const place = await PLACES[name]();
    const serving = await place.serve(build, FROM_US);
    await storeJournal(serving);
    const nowUs = serving.nowUs();
    const read = await readStoredJournal(serving, nowUs);
    await serving.stop();
    await place.save(folder, nowUs);
    if (name === "redis") {
      writeRecording(folder, "journal", { nowUs, read });
      await saveBackup(build, { folder, url: place.url, nowUs, expiresHolds: () => true });
    }
    await place.remove();
  }
}

if (import.meta.main) await record(join(JOURNALS, process.argv[2] ?? ""));
