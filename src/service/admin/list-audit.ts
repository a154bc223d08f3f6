import type { ListAuditRequest__Output } from "../../api/gen/onceward/v1/ListAuditRequest.ts";
import type { ListAuditResponse } from "../../api/gen/onceward/v1/ListAuditResponse.ts";
import { AUDIT_ACTIONS, type AuditEntry, auditTime, parseAuditRow, WHOLE_STORE } from "../../domain/operator/audit.ts";
import { cursorAfter, readMerged } from "../../store/indexes/merge.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { timestamp } from "../record-message.ts";

/** Rows read at a time, and such steps per call. */
const STEP_ROWS = 200;
const STEPS_MAX = 10;
/** A page ends once its rows have this many characters. One more step still fits into a message. */
const LENGTH_MAX = 500_000;

/** Lists operator actions, the newest first. */
export async function listAudit(deps: ServiceDeps, request: ListAuditRequest__Output): Promise<ListAuditResponse> {
  const fields = new FieldChecks();
  const namespace = fields.namespace("namespace", request.namespace);
  const limit = fields.pageSize(request.pageSize);
  const newerThan = fields.duration("newer_than_ms", request.newerThanMs, { min: 0, max: Number.MAX_SAFE_INTEGER });
  if (request.action !== "" && !AUDIT_ACTIONS.some((action) => action === request.action)) {
    fields.reject("action", `must be one of ${AUDIT_ACTIONS.join(", ")}`);
  }
  fields.check();
  const ageMax = Math.min(newerThan || Number.POSITIVE_INFINITY, deps.settings.audit_retention);
  const query = { after: auditTime((deps.clock.now() - ageMax) * 1000), reverse: true, limit: STEP_ROWS };
  const names = [`audit:${namespace}`, `audit:${WHOLE_STORE}`] as const;
  const entries: AuditEntry[] = [];
  let [cursor, length] = [request.pageToken, 0];
  for (let step = 0; step < STEPS_MAX && length < LENGTH_MAX && entries.length < limit; step++) {
    const page = await readMerged(deps.store.indexes, names, { ...query, cursor });
    cursor = page.next;
    for (const [n, { row }] of page.rows.entries()) {
      const entry = parseAuditRow(row);
      if (entry === undefined || !matches(entry, request)) continue;
      length += row.length;
      if (entries.push(entry) < limit) continue;
      if (n + 1 < page.rows.length) cursor = cursorAfter(row);
      break;
    }
    if (cursor === "") break;
  }
  return { entries: entries.map((entry) => ({ ...entry, at: timestamp(entry.at) })), nextPageToken: cursor };
}

function matches(entry: AuditEntry, { action, actor, subject }: ListAuditRequest__Output): boolean {
  return (
    (action === "" || action === entry.action) &&
    (actor === "" || actor === entry.actor || actor === entry.credential) &&
    (subject === "" || [entry.key, entry.stream, entry.resource].includes(subject))
  );
}
