import type { Retention, Shortage } from "../inbox-port.ts";

/** Which delivered events to delete. `redis/scripts/inbox/trim.lua` applies the same rule. */
export interface TrimRule {
  /** Events accepted at or before this time have expired. */
  readonly expiredAt: number;
  readonly keepBytes: number;
}

export function trimRule({ keepMs, keepBytes }: Retention, now: number, shortage: Shortage | undefined): TrimRule {
  return { expiredAt: now - keepMs, keepBytes: shortage === undefined ? keepBytes : 0 };
}

/** Whether the oldest kept event must go, given its accept time and the size of all kept events. */
export function isTrimmable(rule: TrimRule, oldest: { readonly acceptedAt: number; readonly keptBytes: number }) {
  return oldest.acceptedAt <= rule.expiredAt || oldest.keptBytes > rule.keepBytes;
}
