/** What the Java programs of the tests need beside them. */
import { startDatabase } from "../../support/database.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { openTcp } from "../../support/tcp.ts";

/** A sidecar, PostgreSQL, MariaDB, a file for SQLite and H2; `env` tells the programs where they are. */
export async function startServers() {
  const folder = freshFolder();
  const [postgres, mariadb] = [await startDatabase("postgres"), await startDatabase("mariadb")];
  const postgresPort = await openTcp(`${postgres.place.path}/.s.PGSQL.5432`);
  const mariadbPort = await openTcp(`${mariadb.place.path}/socket`);
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
  return {
    postgres: postgres.place,
    env: {
      ONCEWARD_ADDRESS: ready.listen,
      TEST_DATABASES: [
        `jdbc:postgresql://127.0.0.1:${postgresPort.port}/postgres?user=test&sslmode=disable&gssEncMode=disable`,
        `jdbc:mariadb://127.0.0.1:${mariadbPort.port}/postgres?user=test&sslMode=disable`,
        `jdbc:sqlite:${folder.path}/effects.db`,
        "jdbc:h2:mem:effects;MODE=PostgreSQL;DB_CLOSE_DELAY=-1",
      ].join(" "),
    },
    async stop() {
      for (const server of [postgresPort, mariadbPort, postgres, mariadb]) await server.stop();
      await killAll();
      folder.remove();
    },
  };
}
