/**
 * The rows of the audit log. A row is the store's time in µs (16 digits), an id (16 hex digits) and the action in JSON,
 * so rows sort by time.
 */
import { type EpochMs, epochMs } from "../../base/units.ts";

/** Most rows of one namespace. Each shard keeps an equal share and drops its oldest. */
const AUDIT_ROWS_MAX = 100_000;
/** Stands for the namespace of actions that affect the whole store. */
export const WHOLE_STORE = "*";
export const AUDIT_ACTIONS = [
  ...["resolve", "forget", "erase", "read_result", "read_event", "skip", "reset", "force_release"],
  ...["redrive", "discard", "replay", "upgrade", "accept_loss"],
] as const;

const TIME_LENGTH = 16;

/** What an operator did. Parts of the subject that do not apply are absent. */
export interface AuditedAction {
  readonly namespace: string;
  readonly action: (typeof AUDIT_ACTIONS)[number];
  readonly outcome: string;
  readonly actor: string;
  readonly credential: string;
  readonly reason: string;
  readonly operation?: string;
  readonly stream?: string;
  readonly key?: string;
  readonly resource?: string;
  readonly details?: Readonly<Record<string, string>>;
}

/** A row that still lacks the time, which the store adds. */
export interface AuditWrite {
  readonly namespace: string;
  readonly text: string;
  /** The limit for all shards together. */
  readonly rowsMax: number;
}

export interface AuditEntry extends AuditedAction {
  readonly id: string;
  readonly at: EpochMs;
}

/** @param id 16 hex digits, which order the rows of one instant */
export function auditWrite(id: string, action: AuditedAction): AuditWrite {
  return { namespace: action.namespace, text: id + JSON.stringify(action), rowsMax: AUDIT_ROWS_MAX };
}

/** The start of the rows of one instant. `scripts/indexes/audit.lua` formats it too. */
export function auditTime(us: number): string {
  return String(Math.max(0, us)).padStart(TIME_LENGTH, "0");
}

/** Undefined for a damaged row, which must not hide the others. */
export function parseAuditRow(row: string): AuditEntry | undefined {
  const [id] = /^\d{16}[\da-f]{16}(?=\{)/.exec(row) ?? [];
  if (id === undefined) return undefined;
  try {
    const action: AuditedAction = JSON.parse(row.slice(id.length));
    return { ...action, id, at: epochMs(Number(id.slice(0, TIME_LENGTH - 3))) };
  } catch {
    return undefined;
  }
}
