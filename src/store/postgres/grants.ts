/** The privileges that a sidecar needs in an existing schema. */
import { escapeIdentifier } from "pg";

export function grantsFor(role: string): string[] {
  const to = `TO ${escapeIdentifier(role)}`;
  return [
    `GRANT USAGE ON SCHEMA onceward ${to}`,
    `GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA onceward ${to}`,
    `GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA onceward ${to}`,
  ];
}

/** The fix for a missing privilege. */
export function grantAdvice(role: string, database: string): string {
  return `as an administrator, in the database ${database}, run ${grantsFor(role).join("; ")}`;
}
