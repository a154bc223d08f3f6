import type { MergeRequest__Output } from "../api/gen/onceward/v1/MergeRequest.ts";
import type { MergeResponse } from "../api/gen/onceward/v1/MergeResponse.ts";
import type { ReadBackupResponse } from "../api/gen/onceward/v1/ReadBackupResponse.ts";
import type { Clock } from "../base/clock.ts";
import type { Random } from "../base/random.ts";
import type { DurationMs } from "../base/units.ts";
import { type Policies, policiesOf, type Settings } from "../config/settings.ts";
import type { RecordAddress } from "../domain/address.ts";
import { type Retention, UNFINISHED_RETENTION, UNTIL_RESOLVED } from "../domain/record.ts";
import type { IdempotencyStore, LeaseStore } from "../store/port.ts";
import type { Logger } from "../telemetry/logger.ts";
import type { Telemetry } from "../telemetry/telemetry.ts";
import type { Access } from "./access/access.ts";
import type { ReadAudit } from "./access/read-audit.ts";
import type { Activity } from "./admin/activity.ts";
import type { CensusJob } from "./admin/census.ts";
import type { CopySession } from "./admin/copy-session.ts";
import type { Admission } from "./admission.ts";
import type { DeploymentChecks } from "./deployment/checks.ts";
import type { Mistakes } from "./idempotency/mistakes.ts";
import type { InboxHub } from "./inbox/hub.ts";
import type { Indexer } from "./indexes/indexer.ts";
import type { Overview } from "./indexes/overview.ts";
import type { LeaseQueue } from "./lease/queue.ts";
import type { BeginQueue } from "./overload/begin-queue.ts";
import type { Intake } from "./overload/intake.ts";
import type { ResponseMemory } from "./response-memory.ts";
import type { Waiters } from "./waiters.ts";

/** What the RPC handlers need: the stores, settings, limits and telemetry of the process. */
export interface ServiceDeps extends Telemetry {
  readonly store: IdempotencyStore;
  /** Stores the leases of resources (distributed locks). */
  readonly leases: LeaseStore;
  /** The calls that wait for the lease of a resource. */
  readonly leaseQueue: LeaseQueue;
  readonly settings: Settings;
  readonly random: Random;
  /** The calls that wait for another attempt to end. */
  readonly waiting: Waiters;
  readonly logger: Logger;
  /** Reports calls that point to a mistake in the caller. */
  readonly mistakes: Mistakes;
  /** Reports mistakes in how the sidecars are deployed. */
  readonly deployment: DeploymentChecks;
  /** Identifies and authorizes callers. */
  readonly access: Access;
  /** Writes an audit log entry when an operator reads stored content. */
  readonly readAudit: ReadAudit;
  /** Limits the calls in flight. */
  readonly admission: Admission;
  /** Queues or rejects new Begins while too many are waiting for the store to respond. */
  readonly begins: BeginQueue;
  /** Delays or rejects new requests in an overload, before they are read. */
  readonly intake: Intake;
  /** Limits the memory of responses that callers have not read yet. */
  readonly responseMemory: ResponseMemory;
  /** Counts unfinished records in the background. */
  readonly census: CensusJob;
  /** The call counts of the last hour, for GetActivity. */
  readonly activity: Activity;
  /** Writes the indexes from which operators list namespaces, operations and blocked streams. */
  readonly indexer: Indexer;
  /** Computes and caches a summary of each namespace, for operators. */
  readonly overview: Overview;
  /** The inbox's current settings, and this process's delivery of its events. */
  readonly inbox: InboxHub;
  /** The running backup, if any. It spans many ReadBackup calls. */
  readonly backups: CopySession<string, ReadBackupResponse>;
  /** The running merge of copied data into this store, if any. It spans many Merge calls. */
  readonly merges: CopySession<MergeRequest__Output, MergeResponse>;
  readonly clock: Clock;
  readonly version: string;
  /**
   * Aborted when the sidecar will stop soon. The sidecar then still serves all calls, but closes idle HTTP connections,
   * and leaves outbox rows and some inbox deliveries to other sidecars.
   */
  readonly leaving: AbortSignal;
  /** Aborted when the API's clients should reconnect, so that a load balancer can move them to another sidecar. */
  readonly reconnecting: AbortSignal;
  /** Aborted when the sidecar stops. Waiting calls then return. */
  readonly stopping: AbortSignal;
}

/** The settings of the address's namespace, such as its lease length and retention. */
export function policies(deps: Pick<ServiceDeps, "settings">, address: RecordAddress): Policies {
  return policiesOf(deps.settings, address.namespace);
}

/** The last result of `retentionOf`. Consecutive calls usually have the same policy, and can share one object. */
let cached: { readonly of: Policies; readonly retention: Retention } | undefined;

/** `tombstoneMs` overrides the namespace's tombstone retention for one call, unless it is 0. */
export function retentionOf(policy: Policies, tombstoneMs?: DurationMs): Retention {
  if (tombstoneMs) return { ...retentionOf(policy), tombstone: tombstoneMs };
  if (cached?.of === policy) return cached.retention;
  const { retention: result, tombstone_retention: tombstone, unfinished_retention: given } = policy;
  const unfinished = given ?? UNFINISHED_RETENTION;
  const unresolved = given ?? UNTIL_RESOLVED;
  const compact = policy.tombstones === "compact";
  cached = { of: policy, retention: { result, tombstone, unfinished, unresolved, compact } };
  return cached.retention;
}
