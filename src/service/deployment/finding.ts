/** A mistake in how sidecars are deployed. It is only reported: no call's outcome depends on it. */
export interface Finding {
  /** Stays the same while the mistake lasts. */
  readonly id: string;
  readonly code:
    | "SETTINGS_DIFFER"
    | "NAMESPACE_SHARED"
    | "UNKNOWN_SETTING"
    | "VOLATILE_STORE"
    | "NO_LAPSE_POLICY"
    | "UNHEARD_FAILOVER"
    | "INCOMPLETE_SETTINGS"
    | "PROTECTION_PENDING";
  readonly message: string;
  /** Replaces `message` for a caller that is not granted all namespaces. */
  readonly tenantMessage?: string;
  /** Only callers that are granted this namespace see it. Undefined = all callers. */
  readonly namespace?: string | undefined;
  /** False if it rests on a guess, or on a setting that no call has needed yet. */
  readonly isCertain: boolean;
}

/** Ends a message. Changing a setting in the wrong order can double effects, so each message links to a procedure. */
export function seeRunbook(anchor: string): string {
  return `See docs/runbook.md#${anchor}`;
}
