import type { Rule } from "./rule.ts";

type Runbook = readonly [page: string, command: string];

const HEALTH: Runbook = ["Health", "info"];
const UNKNOWN: Runbook = ["Records > By cause", "list --group --state unknown"];
const RETRIES: Runbook = ["Retries", "stats --retries"];
const INBOX: Runbook = ["Inbox", "inbox status"];

/** Where an operator starts with each alert: a page of the console, and the command that shows the same. */
export const RUNBOOKS: Readonly<Record<string, Runbook>> = {
  OncewardUnknownBurn: UNKNOWN,
  OncewardUnknownRecords: ["Records > Reconcile", "reconcile"],
  OncewardOldestUnfinished: ["Records", "list --older-than 1h"],
  OncewardZombieCompletions: ["Records > Find a key", "find"],
  OncewardRetryStorm: RETRIES,
  OncewardRecordRetried: ["Retries", "stats"],
  OncewardSequenceGaps: ["Streams", "sequence list"],
  OncewardWebhooksRefused: ["Records > Find a key", "find"],
  OncewardWebhooksUnrecorded: HEALTH,
  OncewardShardDown: HEALTH,
  OncewardLeaseNodeDown: HEALTH,
  OncewardGapWindow: HEALTH,
  OncewardEvictedRecords: HEALTH,
  OncewardRestoredCompletions: HEALTH,
  OncewardUnguardedStarts: HEALTH,
  OncewardConfigurationWarning: HEALTH,
  OncewardStoreSlow: ["Overview", "info"],
  OncewardSweepBehind: HEALTH,
  OncewardErrors: HEALTH,
  OncewardWaitersSaturated: ["Retries", "stats"],
  OncewardInFlightSaturated: ["Health", "stats"],
  OncewardTooFewReplicas: HEALTH,
  OncewardNoSpareReplica: HEALTH,
  OncewardSentinelUnavailable: HEALTH,
  OncewardUnsafeFailover: HEALTH,
  OncewardHttpUnavailable: HEALTH,
  OncewardHttpConnectionsRejected: HEALTH,
  OncewardHttpOutcomeUnknown: UNKNOWN,
  OncewardHttpNotRecorded: UNKNOWN,
  OncewardHttpInProgress: ["Records", "list --state in-progress"],
  OncewardHttpNoRequests: ["Overview", "stats"],
  OncewardInboxRejecting: INBOX,
  OncewardInboxFilling: INBOX,
  OncewardInboxDeadLetters: ["Inbox", "inbox redrive"],
  OncewardInboxExpired: ["Inbox", "inbox list --state dead"],
  OncewardInboxLagging: INBOX,
  OncewardInboxBreakerOpen: INBOX,
  OncewardInboxParked: ["Inbox", "inbox gaps"],
  OncewardCredentialsRejected: ["Health", "whoami"],
  OncewardCertificateExpiring: HEALTH,
  OncewardCertificateExpired: HEALTH,
  OncewardReloadFailed: HEALTH,
  OncewardRetryAnomaly: RETRIES,
  OncewardDuplicatesNearExpiry: RETRIES,
};

/** Starts the alert's description with its page and command. */
export function withRunbook(rule: Rule): Rule {
  const [page, command] = RUNBOOKS[rule.name] ?? [];
  if (page === undefined) throw new Error(`add ${rule.name} to monitoring/source/runbooks.ts`);
  return { ...rule, remedy: `Console: ${page}. Command: \`onceward ${command}\`. ${rule.remedy}` };
}
