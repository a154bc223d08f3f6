/** Explains a failure of the application's database. The store's advice would name the store's schema and settings. */
import type { PostgresUrl } from "../../../config/postgres/url.ts";
import { CODE, codeOf, explain, LoginRejected, NoResponse, PASSWORD_FILE, Rejection, TIMEOUT } from "../errors.ts";
import { outboxGrants } from "./schema.ts";

export function explainForOutbox(error: unknown, url: PostgresUrl, table: string): string {
  const message = (error instanceof Error && error.message) || codeOf(error);
  const fix = error instanceof LoginRejected ? undefined : fixFor(codeOf(error), url, table);
  if (fix !== undefined) return `${message}: ${fix}`;
  const text = explain(error, url);
  const hasFix = text !== message || error instanceof Rejection || error instanceof NoResponse;
  if (!hasFix) return `${message}: check outbox.url, and the database's state and log`;
  return text.replace(PASSWORD_FILE, "outbox.password_file").replace(` (${TIMEOUT})`, "");
}

function fixFor(code: string, { user }: PostgresUrl, table: string): string | undefined {
  const fixes: Readonly<Record<string, string>> = {
    [CODE.noPrivilege]: `as the table's owner, run ${outboxGrants(table, user).join(" ")}`,
    [CODE.lockTimeout]: `look in pg_locks for a migration or another transaction that locks ${table}`,
    [CODE.tooManyConnections]: "raise the connection limit, or use PgBouncer. Each sidecar needs one connection",
    "53100": "add disk space",
    "57014": `raise statement_timeout for the role ${user}`,
  };
  // A missing schema, table or column, a column of another type, or a constraint that the table should not have.
  const isWrongTable = /^(23|3F|42)/.test(code);
  const create = `create the table as "onceward schema --outbox ${table}" prints it, or correct outbox.table`;
  return fixes[code] ?? (isWrongTable ? create : undefined);
}
