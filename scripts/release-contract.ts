/**
 * Records a release in test/contract/: its API, its names and the data that it stores. Run it on the released commit,
 * and commit the result: `npx node scripts/release-contract.ts`. Everything recorded earlier must still hold.
 *
 * Given the folder of another checkout, it records only the data that the code there stores.
 */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { saveBackup } from "../test/contract/backup.ts";
import { storeBilling } from "../test/contract/billing.ts";
import { type Build, buildIn } from "../test/contract/builds.ts";
import { storeNotes } from "../test/contract/notes.ts";
import { saveOutbox } from "../test/contract/outbox.ts";
import { PLACES, type PlaceName } from "../test/contract/places.ts";
import { storePortal } from "../test/contract/portal.ts";
import { promises } from "../test/contract/promises.ts";
import { encryptionOf } from "../test/contract/releases.ts";
import { addressOf, describeShop, storeShop } from "../test/contract/shop.ts";
import { FROM_US, storeAll } from "../test/contract/stored.ts";
import { storeSupport } from "../test/contract/support.ts";
import { freshFolder } from "../test/support/sidecar.ts";
import { ROOT, run } from "./support/run.ts";

const CONTRACT = join(ROOT, "test", "contract");
const DESCRIPTORS = join(CONTRACT, "released.binpb");
const PROMISES = join(CONTRACT, "released.json");

function tool(command: string, args: readonly string[], cwd = ROOT): string {
  const { ok, output } = run(command, args, { output: "pipe", minutesMax: 1, cwd });
  if (!ok) throw new Error(`${command} ${args.join(" ")}\n${output}`);
  return output.trim();
}

async function writePromises(): Promise<void> {
  const released: readonly string[] = JSON.parse(readFileSync(PROMISES, "utf8"));
  const today = await promises();
  const broken = released.filter((line) => !today.includes(line));
  if (broken.length > 0) throw new Error(`these do not hold: npm run check says more\n${broken.join("\n")}`);
  tool("buf", ["breaking", "proto", "--against", DESCRIPTORS]);
  tool("buf", ["build", "proto", "--exclude-source-info", "--as-file-descriptor-set", "-o", DESCRIPTORS]);
  writeFileSync(PROMISES, `${JSON.stringify(await promises(), null, 2)}\n`);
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
  writeFileSync(join(folder, "stored.json"), JSON.stringify({ ...release, ...embedded.stored }));
  // Event ids are random, and each lane of a cluster counts its own tokens.
  const byStore = {
    embedded: { shop: embedded.shop },
    redis: { shop: redis.shop },
    cluster: { shop: cluster.shop, ...cluster.stored },
    postgres: { shop: postgres.shop, ...postgres.stored },
  } satisfies Record<PlaceName, object>;
  writeFileSync(join(folder, "by-store.json"), JSON.stringify(byStore));
}

const [source = ROOT] = process.argv.slice(2);
const { version } = JSON.parse(readFileSync(join(source, "package.json"), "utf8"));
const commit = tool("git", ["rev-parse", "HEAD"], source);
// Several releases can have one version number.
const folder = join(CONTRACT, "stored", `${version}-${commit.slice(0, 7)}`);
if (existsSync(folder)) throw new Error(`This release is already recorded. Remove ${folder} to record it again.`);
// A failed run must leave no partial release behind.
const temporary = freshFolder();
try {
  const build = await buildIn(source);
  const formats = await build.from<typeof import("../src/domain/store-format.ts")>("src/domain/store-format.ts");
  await writeStores(build, { commit, format: formats.DEFAULT_FORMAT }, temporary.path);
  await saveOutbox(build, temporary.path);
  const encrypted = join(temporary.path, "encrypted");
  mkdirSync(encrypted);
  const keyFile = execFileSync(process.execPath, [join(source, "src/main.ts"), "key"], { stdio: "pipe" });
  writeFileSync(join(encrypted, "encryption.keys"), keyFile);
  await writeStores(await buildIn(source, encryptionOf(encrypted)), { commit, format: 3 }, encrypted);
  if (source === ROOT) await writePromises();
  cpSync(temporary.path, folder, { recursive: true });
} finally {
  temporary.remove();
}
tool("biome", ["format", "--write", folder]);
process.stdout.write(`wrote ${folder}\n`);
