/**
 * Makes sure that tests can start `redis-server` by name, without root and without changing the system. Debian's
 * `redis-tools` contains the server as `redis-check-rdb`, which acts according to the name it is started under.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { BIN, linkTool, onPath } from "./support/apt.ts";
import { type DebianProgram, Failed, unpack } from "./support/unpack.ts";

const REDIS = {
  name: "redis-server",
  file: "redis-check-rdb",
  packages: [
    ["redis-tools", "5:7.0.15-1~deb12u10"],
    ["libatomic1", "12.2.0-14+deb12u1"],
    ["libjemalloc2", "5.3.0-1"],
    ["liblzf1", "3.6-3"],
  ],
} as const satisfies DebianProgram;

/** Scripts and tests use what came with Redis 7. */
const REDIS_MAJOR_MIN = 7;

/** Links the file as `redis-server`, and returns whether it then runs as a recent enough server. */
function links(file: string | undefined): boolean {
  if (file === undefined) return false;
  linkTool(REDIS.name, file);
  const { stdout } = spawnSync(join(BIN, REDIS.name), ["--version"], { encoding: "utf8", timeout: 10_000 });
  return Number(/^(?:Redis|Valkey) server v=(\d+)\./.exec(stdout ?? "")?.[1] ?? 0) >= REDIS_MAJOR_MIN;
}

try {
  const isLinked = links(onPath(REDIS.name)) || links(onPath(REDIS.file)) || links(await unpack(REDIS));
  if (!isLinked) throw new Failed("this system's redis-tools package is too old or does not run");
} catch (error) {
  if (!(error instanceof Failed)) throw error;
  process.stderr.write(`${error.message}\n\nPut redis-server ${REDIS_MAJOR_MIN} or later on the PATH.\n`);
  process.exitCode = 1;
}
