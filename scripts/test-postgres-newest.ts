/** `npm run test:postgres-newest`: the PostgreSQL store's tests on the newest version that conda-forge has. */
import { chmodSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { installFromConda } from "./support/conda.ts";
import { run } from "./support/run.ts";
import { ensurePgBouncer } from "./support/system-programs.ts";

const VERSION = "18.6";
const MINUTES_MAX = 30;
/** Not in the test cache, because under root the server runs as a user who cannot read that. */
const FOLDER = join(tmpdir(), `onceward-tests-postgresql-${VERSION}`);

try {
  await installFromConda(FOLDER, [`postgresql=${VERSION}`]);
  chmodSync(FOLDER, 0o755);
  await ensurePgBouncer();
  const env = { TEST_POSTGRES: join(FOLDER, "env", "bin") };
  const { ok } = run("vitest", ["run", "test/store/postgres"], { output: "inherit", minutesMax: MINUTES_MAX, env });
  process.exitCode = ok ? 0 : 1;
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : error}\n`);
  process.exitCode = 1;
}
