/** `npm run test:redis-versions [-- redis-6.2 …]`: the store's tests on other versions of Redis and on Valkey. */
import { installRedisVersion, REDIS_VERSIONS, toRedisVersion } from "./support/redis-versions.ts";
import { run } from "./support/run.ts";

/** Filters for vitest: conformance on every kind of Redis store, then what depends on replication. */
const TESTS = [
  "test/conformance/redis",
  "test/conformance/lease-quorum",
  "test/store/redis/cluster/routing",
  "test/store/record-leases",
  "test/store/redis/durability",
  "test/store/redis/sentinel",
];
const MINUTES_MAX = 30;

try {
  const versions = (process.argv.length > 2 ? process.argv.slice(2) : Object.keys(REDIS_VERSIONS)).map(toRedisVersion);
  for (const version of versions) await installRedisVersion(version);
  const results = versions.map((version) => {
    process.stdout.write(`Testing on ${version}\n`);
    const options = { output: "inherit", minutesMax: MINUTES_MAX, env: { TEST_REDIS: version } } as const;
    const { ok, output } = run("vitest", ["run", ...TESTS], options);
    process.stdout.write(output);
    return { version, ok };
  });
  for (const { version, ok } of results) process.stdout.write(`${ok ? "ok    " : "FAILED"} ${version}\n`);
  process.exitCode = results.every(({ ok }) => ok) ? 0 : 1;
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : error}\n`);
  process.exitCode = 1;
}
