/** Tracks MySQL and MariaDB transactions. `mysql2` keeps no transaction state, so the server is queried. */
import { errorCode, type Run, type Session, unsupported } from "./session.ts";

/** Status flags of the MySQL protocol. */
const IN_TRANSACTION = 1;
const AUTOCOMMIT = 2;

/** While these counters are unchanged, the connection is in the same transaction. */
const COUNTERS = "SHOW SESSION STATUS WHERE Variable_name IN ('Com_begin', 'Com_commit', 'Com_rollback')";

export function mysqlSession(run: Run): Session {
  return {
    dialect: "mysql",
    run,
    async isOpen() {
      const { status } = await run("DO 0");
      if (status === undefined) throw unsupported("the driver's response has no server status");
      // Without autocommit, every statement is in a transaction, whether or not the caller began one.
      return (status & AUTOCOMMIT) === 0 ? undefined : (status & IN_TRANSACTION) !== 0;
    },
    async watch() {
      const id = await counters(run).catch(() => ""); // a proxy may not support the statement
      if (id === "") return undefined;
      const state = () =>
        counters(run).then(
          (now) => (now === id ? "open" : "ended"),
          // Server and network errors have a code. A connection that the effect has closed reports none.
          (error) => (errorCode(error) === undefined ? "ended" : "open"),
        );
      return { id, state };
    },
  };
}

async function counters(run: Run): Promise<string> {
  const { rows = [] } = await run(COUNTERS);
  return rows.flatMap(Object.values).join();
}
