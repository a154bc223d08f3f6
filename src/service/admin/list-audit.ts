import type { ListAuditRequest__Output } from "../../api/gen/onceward/v1/ListAuditRequest.ts";
import type { ListAuditResponse } from "../../api/gen/onceward/v1/ListAuditResponse.ts";
import {
  AUDIT_ACTIONS,
  type AuditEntry,
  auditTime,
  isRead,
  parseAuditRow,
  RUN_ID,
  readRowsOf,
  runEndId,
  runRowsOf,
  timeOfRow,
  WHOLE_STORE,
} from "../../domain/operator/audit.ts";
import { cursorAfter, readMerged } from "../../store/indexes/merge.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { timestamp } from "../record-message.ts";

/** Rows read at a time, and such steps per call. */
const STEP_ROWS = 200;
const STEPS_MAX = 10;
/** A page ends once its rows have this many characters, so that it fits into a message. */
const LENGTH_MAX = 500_000;
/** A run's entry has the sidecar's time, and its records have the store's. The clocks may differ by this much, ms. */
const CLOCK_SKEW_MS = 3_600_000;
const RUNS = { COLLAPSED: "collapsed", EXPANDED: "expanded" } as const;

/** Lists operator actions, the newest first. */
export async function listAudit(deps: ServiceDeps, request: ListAuditRequest__Output): Promise<ListAuditResponse> {
  const fields = new FieldChecks();
  const namespace = fields.namespace("namespace", request.namespace);
  const limit = fields.pageSize(request.pageSize);
  const newerThan = fields.duration("newer_than_ms", request.newerThanMs, { min: 0, max: Number.MAX_SAFE_INTEGER });
  if (request.action !== "" && !AUDIT_ACTIONS.some((action) => action === request.action)) {
    fields.reject("action", `must be one of ${AUDIT_ACTIONS.join(", ")}`);
  }
  const runs = fields.choice<string>("runs", request.runs, RUNS, request.action === "run" ? "collapsed" : "hidden");
  const { runId } = request;
  if (runId !== "" && !RUN_ID.test(runId)) fields.reject("run_id", "must be the id of a run: 32 hex digits");
  fields.check();
  const ageMax = Math.min(newerThan || Number.POSITIVE_INFINITY, deps.settings.audit_retention);
  const since = Math.max(deps.clock.now() - ageMax, runId === "" ? 0 : timeOfRow(runId) - CLOCK_SKEW_MS);
  const query = { after: auditTime(since * 1000), reverse: true, limit: STEP_ROWS };
  const logs = [namespace, WHOLE_STORE, ...(runs === "collapsed" ? [] : [runRowsOf(namespace)])];
  // A search for decisions does not have to page through the reads.
  if (runId === "" && (request.action === "" || isRead(request.action))) logs.push(readRowsOf(namespace));
  const names = logs.map((log) => `audit:${log}` as const);
  const entries: AuditEntry[] = [];
  let cursor = request.pageToken;
  let length = 0;
  const isFull = () => length >= LENGTH_MAX || entries.length >= limit;
  for (let step = 0; step < STEPS_MAX && !isFull(); step++) {
    const from = cursor;
    const page = await readMerged(deps.store.indexes, names, { ...query, cursor });
    cursor = page.next;
    for (const [n, { row }] of page.rows.entries()) {
      const entry = parseAuditRow(row);
      if (entry === undefined || !matches(entry, request)) continue;
      if (entry.action === "run") {
        // The row of a run's end comes right before that of its start, and replaces it.
        const previous = page.rows[n - 1];
        const hasEnded = (previous ? cursorAfter(previous.row) : from) === cursorAfter(runEndId(entry.id));
        if (runs === "hidden" || hasEnded) continue;
      }
      length += row.length;
      entries.push(entry);
      if (!isFull()) continue;
      if (n + 1 < page.rows.length) cursor = cursorAfter(row);
      break;
    }
    if (cursor === "") break;
  }
  return { entries: entries.map((entry) => ({ ...entry, at: timestamp(entry.at) })), nextPageToken: cursor };
}

function matches(entry: AuditEntry, { action, actor, subject, runId }: ListAuditRequest__Output): boolean {
  return (
    (runId === "" || runId === entry.runId) &&
    (action === "" || action === entry.action) &&
    (actor === "" || actor === entry.actor || actor === entry.credential) &&
    (subject === "" || [entry.key, entry.stream, entry.resource].includes(subject))
  );
}
