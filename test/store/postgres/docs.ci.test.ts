import { expect, it } from "vitest";
import { countReplays, folder, readySidecar, runEffects } from "../../copy/lab.ts";
import { page, run } from "../../docs/followed.ts";
import { expectShown } from "../../docs/shown.ts";
import { toolPath } from "../../support/database.ts";
import { programFolder, ROLE } from "../../support/postgres-server.ts";
import { server } from "./lab.ts";

it("goes from an empty database to two sidecars as docs/postgres.md says", { timeout: 180_000 }, async () => {
  const [db, directory] = [await server(), folder()];
  const blocks = [...page("docs/postgres.md").matchAll(/tried: postgres -->\n *```sh\n([^`]*)```/g)];
  expect(blocks).toHaveLength(3);
  const commands = blocks
    .map(([, block]) => block)
    .join("")
    .replace("db-host", encodeURIComponent(db.folder))
    .replaceAll("127.0.0.1:7610", `unix://${directory}/second.sock`)
    .replace("127.0.0.1:7611", "127.0.0.1:0");
  const first = `unix://${directory}/first.sock`;
  const printed = await run(
    "bash",
    ["-ec", `trap 'kill $(jobs -p); wait' EXIT; cd "$DIRECTORY"; psql() { "$PSQL" "$@"; }\n${commands}`],
    {
      ...{ DIRECTORY: directory, PSQL: toolPath("psql") },
      ...{ PGHOST: db.folder, PGPORT: "5432", PGUSER: "admin", PGDATABASE: "postgres" },
      ...{ ONCEWARD_LISTEN: first, ONCEWARD_ADDRESS: first, ONCEWARD_OPS_LISTEN: "127.0.0.1:0" },
    },
  );
  expect(printed).toContain(`\n${/# (.*)/.exec(commands)?.[1]}\n`);
  expect(printed).not.toContain("change-me");
});

it("restores a dump while a sidecar serves, and keeps the effects since the loss", { timeout: 180_000 }, async () => {
  const [db, directory] = [await server(), folder()];
  const [old, live] = [await db.newDatabase(), await db.newDatabase()];
  const patient = { ONCEWARD_POSTGRES_TIMEOUT: "30s" };
  const admin = { PGHOST: db.folder, PGPORT: String(db.port), PGUSER: "admin", PGDATABASE: "postgres" };
  const before = await readySidecar(db.url(old), patient);
  await runEffects(before, 3, "before");
  await run(`${programFolder()}/pg_dump`, ["--format=custom", `--file=${directory}/onceward.dump`, old], admin);
  await before.stop();
  const sidecar = await readySidecar(db.url(live), patient);
  await runEffects(sidecar, 2, "after");

  const [, block = ""] = /tried: restore -->\n```sh\n([^`]*)```/.exec(page("docs/reference/postgres.md")) ?? [];
  const commands = block
    .replace("OWNER onceward", `OWNER ${ROLE}`)
    .replace(/^psql/m, `'${toolPath("psql")}'`)
    .replace(/^pg_restore/m, `'${programFolder()}/pg_restore'`)
    .replace("postgres://onceward@db-host:5432/restored", db.url("restored"))
    .replace("postgres://onceward@db-host:5432/onceward", db.url(live));
  const env = { ...admin, ...patient, DIRECTORY: directory };
  const printed = await run("bash", ["-ec", `cd "$DIRECTORY"\n${commands}`], env);
  expectShown(printed, /^# (MERGED .*)/m.exec(commands)?.[1] ?? "MERGED");
  expect([await countReplays(sidecar, 3, "before"), await countReplays(sidecar, 2, "after")]).toEqual([3, 2]);
});
