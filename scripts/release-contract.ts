/**
 * Makes the checked-out commit the latest release in test/contract/, by recording its API and its names. Run it on the
 * released commit, and commit the result: `npx node scripts/release-contract.ts`.
 *
 * Add `--stores` if the release stores something new. It then also records its data in a new folder of stored/.
 */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual, parseArgs } from "node:util";
import { saveBackup } from "../test/contract/backup.ts";
import { storeBilling } from "../test/contract/billing.ts";
import { type Build, buildIn } from "../test/contract/builds.ts";
import { LANGUAGES, saveClient } from "../test/contract/clients.ts";
import { storeNotes } from "../test/contract/notes.ts";
import { saveOutbox } from "../test/contract/outbox.ts";
import { PLACES, type PlaceName } from "../test/contract/places.ts";
import { storePortal } from "../test/contract/portal.ts";
import { promises } from "../test/contract/promises.ts";
import { writeRecording } from "../test/contract/recording.ts";
import { encryptionOf, folderOf } from "../test/contract/releases.ts";
import { addressOf, describeShop, storeShop } from "../test/contract/shop.ts";
import { FROM_US, storeAll } from "../test/contract/stored.ts";
import { storeSupport } from "../test/contract/support.ts";
import { freshFolder } from "../test/support/sidecar.ts";
import { ROOT, run } from "./support/run.ts";

const CONTRACT = join(ROOT, "test", "contract");
const DESCRIPTORS = join(CONTRACT, "released.binpb");
const PROMISES = join(CONTRACT, "released.json");
const LATEST = join(CONTRACT, "latest-release.json");
const BREAKS = join(CONTRACT, "breaks.json");

const writeJson = (file: string, value: object) => writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`);

function tool(command: string, args: readonly string[]): string {
  const { ok, output } = run(command, args, { output: "pipe", minutesMax: 1 });
  if (!ok) throw new Error(`${command} ${args.join(" ")}\n${output}`);
  return output.trim();
}

async function writePromises(): Promise<void> {
  const released: readonly string[] = JSON.parse(readFileSync(PROMISES, "utf8"));
  const today = await promises();
  const broken = released.filter((line) => !today.includes(line));
  if (broken.length > 0)
    throw new Error(`These lines of released.json do not hold. Run npm run check for the fix.\n${broken.join("\n")}`);
  tool("buf", ["breaking", "proto", "--against", DESCRIPTORS]);
  tool("buf", ["build", "proto", "--exclude-source-info", "--as-file-descriptor-set", "-o", DESCRIPTORS]);
  writeJson(PROMISES, await promises());
}

/** Has a build fill one kind of store, and saves the store. Returns what the build reads from it. */
async function writeStore(build: Build, name: PlaceName, folder: string) {
  const place = await PLACES[name]();
  try {
    const writing = await place.serve(build, FROM_US);
    await storeShop(writing);
    await storeSupport(writing);
    await storePortal(writing);
    await storeBilling(writing);
    const stored = await storeAll(writing);
    if (name !== "embedded") await storeNotes(writing);
    await writing.stop();
    await place.compact?.(build, stored.nowUs, addressOf("compact"));
    // Opening the store again also makes LevelDB compress its log.
    const reading = await place.serve(build, stored.nowUs);
    const shop = await describeShop(reading);
    await reading.stop();
    await place.save(folder, stored.nowUs);
    if (name === "redis") await saveBackup(build, { folder, url: place.url, nowUs: stored.nowUs });
    return { stored, shop };
  } finally {
    await place.remove();
  }
}

async function writeStores(build: Build, release: { commit: string; format: number }, folder: string): Promise<void> {
  const embedded = await writeStore(build, "embedded", folder);
  const redis = await writeStore(build, "redis", folder);
  const cluster = await writeStore(build, "cluster", folder);
  const postgres = await writeStore(build, "postgres", folder);
  if (!isDeepStrictEqual(embedded.stored, redis.stored)) throw new Error("the two stores return different records");
  writeRecording(folder, "stored", { ...release, ...embedded.stored });
  // Event ids are random, and each lane of a cluster counts its own tokens.
  const byStore = {
    embedded: { shop: embedded.shop },
    redis: { shop: redis.shop },
    cluster: { shop: cluster.shop, ...cluster.stored },
    postgres: { shop: postgres.shop, ...postgres.stored },
  } satisfies Record<PlaceName, object>;
  writeRecording(folder, "by-store", byStore);
}

async function recordStores(version: string, commit: string): Promise<void> {
  const folder = folderOf(`${version}-${commit.slice(0, 7)}`);
  if (existsSync(folder)) throw new Error(`This release is already recorded. Remove ${folder} to record it again.`);
  // A failed run must leave no partial release behind.
  const temporary = freshFolder();
  try {
    const build = await buildIn(ROOT);
    await writeStores(build, { commit, format: 2 }, temporary.path);
    await saveOutbox(build, temporary.path);
    for (const language of LANGUAGES) await saveClient(language, { tree: ROOT, folder: temporary.path });
    const encrypted = join(temporary.path, "encrypted");
    mkdirSync(encrypted);
    const keyFile = execFileSync(process.execPath, [join(ROOT, "src/main.ts"), "key"], { stdio: "pipe" });
    writeFileSync(join(encrypted, "encryption.keys"), keyFile);
    await writeStores(await buildIn(ROOT, encryptionOf(encrypted)), { commit, format: 3 }, encrypted);
    cpSync(temporary.path, folder, { recursive: true });
  } finally {
    temporary.remove();
  }
  process.stdout.write(`wrote ${folder}\n`);
}

const { stores } = parseArgs({ options: { stores: { type: "boolean" } } }).values;
const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
const commit = tool("git", ["rev-parse", "HEAD"]);
await writePromises();
if (stores) await recordStores(version, commit);
writeJson(LATEST, { version, commit });
writeJson(BREAKS, Object.fromEntries(LANGUAGES.toSorted().map((language) => [language, []])));
process.stdout.write(`${version} at ${commit} is now the latest release\n`);
