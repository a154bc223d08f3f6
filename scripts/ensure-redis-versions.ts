/** Installs the named servers, such as `redis-8.8`, into the test cache. Without arguments it installs all. */
import { installRedisVersion, REDIS_VERSIONS, toRedisVersion } from "./support/redis-versions.ts";

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(REDIS_VERSIONS);
try {
  for (const name of names.map(toRedisVersion)) await installRedisVersion(name);
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : error}\n`);
  process.exitCode = 1;
}
