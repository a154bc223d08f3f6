import { globSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ROOT } from "../../../scripts/support/run.ts";
import { startDatabase } from "../../support/database.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { killAll } from "../../support/sidecar.ts";
import { startSidecars } from "../sidecars.ts";
import { CLIENT, execute, PYTHON_MS_MAX, pythonWithTools } from "./python.ts";

const servers: { stop(): Promise<void> }[] = [];
let redis: RedisServer | undefined;
let python = "";
let env: Record<string, string> = {};
beforeAll(async () => {
  python = await pythonWithTools();
  const [postgres, mariadb] = [await startDatabase("postgres"), await startDatabase("mariadb")];
  servers.push(postgres, mariadb);
  redis = await RedisServer.start();
  const sidecars = await startSidecars();
  servers.push(sidecars);
  env = {
    ...CLIENT,
    ...sidecars.env,
    TEST_POSTGRES: postgres.place.path,
    TEST_REDIS: redis.socket,
    TEST_MARIADB: mariadb.place.path,
  };
}, PYTHON_MS_MAX);
afterAll(async () => {
  for (const server of servers) await server.stop();
  await redis?.remove();
  await killAll();
});

/** Files on one line share a process, which saves their imports. */
const FILES = [
  "test_client.py test_results.py test_concurrency.py test_leases.py test_outages.py test_overload.py",
  "test_surroundings.py test_calls.py test_replays.py test_access.py test_enqueue.py test_imports.py",
  "test_databases.py test_transactions.py test_fingerprint_rows.py test_frameworks.py test_workers.py",
  // The first two fail on any warning, which the garbage of an earlier file could cause.
  "test_call_groups.py test_recipes.py test_other_libraries.py test_sqlalchemy_writes.py test_stored_responses.py",
  "test_django.py test_providers.py test_parts.py test_causes.py test_fast_paths.py test_ordering_recipes.py " +
    "test_commit_hooks.py",
];

describe("Python's client beside a sidecar", () => {
  it.each(FILES)("passes %s", { timeout: PYTHON_MS_MAX }, async (files) => {
    const printed = await execute({ cwd: import.meta.dirname, env }, python, "-m", "pytest", ...files.split(" "));
    expect(printed).toMatch(/\d+ passed/);
    expect(printed).not.toMatch(/failed|skipped|error/i);
  });
});

describe("everything in Python", () => {
  const PLACES = [
    "bench/clients/python/offer.py",
    "clients/python",
    "examples/orders",
    "examples/python/payments.py",
    "examples/queues/sqs.py",
    "examples/redrive",
    "test/clients/python",
    "test/docs/agents",
    "test/queues/kafka",
    ...globSync("test/contract/*.py", { cwd: ROOT }),
  ];
  const config = "--config=clients/python/pyproject.toml";

  it("is formatted, and has nothing to find for ruff", { timeout: PYTHON_MS_MAX }, async () => {
    await execute({}, python, "-m", "ruff", "format", "--check", "--no-cache", config, ...PLACES);
    await execute({}, python, "-m", "ruff", "check", "--no-cache", config, ...PLACES);
  });

  it("has its types in order for mypy", { timeout: PYTHON_MS_MAX }, async () => {
    const args = ["--config-file=clients/python/pyproject.toml", "--cache-dir=/dev/null"];
    await execute({ env: { MYPYPATH: CLIENT.PYTHONPATH } }, python, "-m", "mypy", ...args, ...PLACES.slice(0, 5));
  });
});
