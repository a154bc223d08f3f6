/** Finds likely mistakes that do not stop the relay. */
import { escapeLiteral } from "pg";
import { quoteTable } from "./schema.ts";

/** Limits the warning if each tenant's schema has a table. */
const NAMED_TABLES_MAX = 3;
/** Patterns for the definitions of the printed indexes, whatever their names are. */
const INDEXES = { new: "[(]topic, COALESCE[(]not_before", kept: "[(]topic, check_at", rejected: "error IS NOT NULL" };

/** Has a row if the role may read the catalogs that the check of the ids needs. Relaying works without them. */
export const IF_SEQUENCES_READABLE = `SELECT FROM unnest('{pg_sequence,pg_depend,pg_attrdef}'::text[]) name
  HAVING bool_and(has_table_privilege(name, 'SELECT'))`;

/** Each row's `doubt` names its fix, and has a `redacted` form if it names another schema. The table may be missing. */
export function selectDoubts(name: string, checksIds: boolean): string {
  const table = `to_regclass(${escapeLiteral(quoteTable(name))})`;
  const selects = [missingIndexes(name, table)];
  if (checksIds) selects.push(cachedIds(table));
  if (!name.includes(".")) selects.push(namesakes(name, table));
  return selects.join(" UNION ALL ");
}

/** Each connection would take its own range of ids. The sequence belongs to an identity, or is in the default. */
function cachedIds(table: string): string {
  const doubt = "ids are cached, which reorders streams: run ALTER SEQUENCE %s CACHE 1";
  return `SELECT format('${doubt}', seqrelid::regclass), NULL FROM pg_attribute, pg_sequence
    WHERE attrelid = ${table} AND attname = 'id' AND seqcache > 1 AND seqrelid IN (
      SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid
        AND refobjid = attrelid AND refobjsubid = attnum AND deptype = 'i'
      UNION ALL SELECT refobjid FROM pg_attrdef JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = oid
      WHERE adrelid = attrelid AND adnum = attnum AND refclassid = 'pg_class'::regclass)`;
}

/** Each partition needs the indexes, whether or not its parent has them. */
function missingIndexes(name: string, table: string): string {
  const wanted = Object.entries(INDEXES).map(([state, pattern]) => `('${state}', '${pattern}')`);
  const doubt = `there is no index for %s rows, which slows the relay: see "onceward schema --outbox ${name}"`;
  return `SELECT format(${escapeLiteral(doubt)}, string_agg(state, ' and ')) AS doubt, NULL AS redacted
    FROM (VALUES ${wanted.join(", ")}) wanted (state, pattern) WHERE EXISTS (
      SELECT FROM pg_class part WHERE relkind = 'r'
        AND oid = ANY (ARRAY(SELECT relid FROM pg_partition_tree(${table})) || ${table})
        AND NOT EXISTS (SELECT FROM pg_index
          WHERE indrelid = part.oid AND indisvalid AND pg_get_indexdef(indexrelid) ~ pattern))
    HAVING count(*) > 0`;
}

/** The application may write to another schema, as with `?schema=`. Other libraries' tables lack `check_at`. */
function namesakes(name: string, table: string): string {
  const doubt = "this sidecar does not relay %s.%s: name the intended schema in outbox.table";
  const redacted = "this sidecar does not relay %s in another schema: name the intended schema in outbox.table";
  return `(SELECT format('${doubt}', relnamespace::regnamespace, relname), format('${redacted}', relname)
    FROM pg_class JOIN pg_attribute ON attrelid = oid AND attname = 'check_at'
    WHERE relname = ${escapeLiteral(name)} AND relkind IN ('r', 'p') AND oid IS DISTINCT FROM ${table}
    ORDER BY 1 LIMIT ${NAMED_TABLES_MAX})`;
}
