/**
 * Writes down in test/contract/ what callers and users rely on from a release on. Run on the commit that is released,
 * and committed with it: `npx node scripts/release-contract.ts`. What was promised before stays promised.
 *
 * Given the folder of another build, its tests included, it writes only what that one stores.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type Build, buildIn, type Serving } from "../test/contract/builds.ts";
import { promises } from "../test/contract/promises.ts";
import { dumpOf } from "../test/contract/redis-dump.ts";
import { FROM_US, type Stored, storeAll } from "../test/contract/stored.ts";
import { RedisServer } from "../test/support/redis-server.ts";
import { ROOT, run } from "./support/run.ts";

const CONTRACT = join(ROOT, "test", "contract");
const DESCRIPTORS = join(CONTRACT, "released.binpb");
const PROMISES = join(CONTRACT, "released.json");
/** Files of LevelDB that hold no data: its diary, and what keeps others out. */
const NO_DATA = /^(LOG|LOG\.old|LOCK)$/;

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

async function storedBy(serving: Serving): Promise<Stored> {
  const stored = await storeAll(serving);
  await serving.stop();
  return stored;
}

/** Has a build store everything, in both stores, and keeps what lies there then. */
async function writeStored(build: Build, folder: string): Promise<Stored> {
  const directory = mkdtempSync(join(tmpdir(), "onceward-stored-"));
  const server = await RedisServer.start();
  try {
    const embedded = await storedBy(await build.embedded(directory, FROM_US));
    const filter = (file: string) => !NO_DATA.test(basename(file));
    cpSync(directory, join(folder, "embedded"), { recursive: true, filter });
    const redis = await storedBy(await build.redis(server, FROM_US));
    writeFileSync(join(folder, "redis.json"), JSON.stringify(await dumpOf(server)));
    if (!isDeepStrictEqual(embedded, redis)) throw new Error("the two stores do not tell the same");
    return embedded;
  } finally {
    await server.remove();
    rmSync(directory, { recursive: true });
  }
}

const [source = ROOT] = process.argv.slice(2);
const { version } = JSON.parse(readFileSync(join(source, "package.json"), "utf8"));
const commit = tool("git", ["rev-parse", "HEAD"], source);
// Several releases can have one version number.
const folder = join(CONTRACT, "stored", `${version}-${commit.slice(0, 7)}`);
if (existsSync(folder)) throw new Error(`This release is already recorded. Remove ${folder} to record it again.`);
if (source === ROOT) await writePromises();
mkdirSync(folder, { recursive: true });
const stored = await writeStored(await buildIn(source), folder);
writeFileSync(join(folder, "stored.json"), JSON.stringify({ commit, ...stored }));
tool("biome", ["format", "--write", folder]);
process.stdout.write(`wrote ${folder}\n`);
