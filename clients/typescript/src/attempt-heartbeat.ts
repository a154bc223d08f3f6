import type { Address, CheckpointOptions } from "./arguments.ts";
import { errorCauseName } from "./cause.ts";
import { Heartbeat, type Renewal } from "./heartbeat.ts";
import type { IdempotencyCalls } from "./idempotency-calls.ts";
import type { Attempt, CheckpointOutcome, RenewOutcome } from "./outcomes.ts";

/** The shortest lease, ms. It is sent with an error's cause, because the default would extend the attempt. */
const LEASE_MS_MIN = 100;
/**
 * The timeout for saving a cause (see cause.ts), ms. It is short because the effect's error does not reach the caller
 * until this call has ended.
 */
const CAUSE_TIMEOUT_MS = 2000;
/**
 * While a client has this many renewals in flight, attempts whose effect has ended skip their renewals, as they only
 * wait for Complete. A renewal costs more CPU time than a whole effect, so thousands of renewals would delay both the
 * Completes and the renewals of effects that are still running.
 */
const RENEWALS_MAX = 64;

const renewalsByClient = new WeakMap<IdempotencyCalls, { count: number }>();

interface HeldAttempt {
  readonly client: IdempotencyCalls;
  readonly address: Address;
  readonly attempt: Attempt;
  /** The caller's signal. */
  readonly signal: AbortSignal | undefined;
}

/**
 * Renews an attempt's lease while its effect runs. A renewal without a response does not count as a loss: even if the
 * lease lapses, the fencing token still protects the record, and Complete is still accepted.
 */
export class AttemptHeartbeat {
  readonly #held: HeldAttempt;
  readonly #heartbeat: Heartbeat;
  #step: bigint;
  /** Resolves when every Renew and Checkpoint sent so far has ended. */
  #inFlight: Promise<void> | undefined;
  #isEnding = false;
  #isCauseRejected = false;
  /** Set it once the effect has returned or thrown. */
  hasEffectEnded = false;
  /**
   * Aborted when the attempt is taken over or has ended, with a reason that says which, or when the caller's signal
   * aborts.
   */
  readonly signal: AbortSignal;

  constructor(held: HeldAttempt) {
    const { client, address, attempt, signal } = held;
    const { token } = attempt;
    this.#held = held;
    this.#step = attempt.checkpoint?.step ?? 0n;
    this.#heartbeat = new Heartbeat({
      lengthMs: Math.max(attempt.leaseMs, 1),
      validUntil: Number.POSITIVE_INFINITY,
      renew: async (timeoutMs, ended) => {
        const renewals = renewalsByClient.get(client) ?? { count: 0 };
        renewalsByClient.set(client, renewals);
        const isSkipped = this.#isEnding || (this.hasEffectEnded && renewals.count >= RENEWALS_MAX);
        if (isSkipped) return renewalOf({ kind: "unknown" });
        renewals.count++;
        try {
          return renewalOf(await this.#track(client.renew(address, { token, timeoutMs, signal: ended })));
        } finally {
          renewals.count--;
        }
      },
    });
    const lost = this.#heartbeat.signal;
    this.signal = signal === undefined ? lost : AbortSignal.any([signal, lost]);
    if (!attempt.unguarded) this.#heartbeat.start();
  }

  async checkpoint(name: string, data: CheckpointOptions["data"]): Promise<CheckpointOutcome> {
    const { client, address, attempt } = this.#held;
    this.#step++;
    const sentAt = performance.now();
    const saving = client.checkpoint(address, { token: attempt.token, name, data, step: this.#step });
    const outcome = await this.#track(saving);
    this.#heartbeat.applyRenewal(renewalOf(outcome), sentAt);
    return outcome;
  }

  /** Saves the error's type as the cause of the unknown outcome, without extending the lease. */
  saveErrorType(error: unknown): Promise<void> {
    this.#isEnding = true;
    return this.saveCause(errorCauseName(error), LEASE_MS_MIN);
  }

  /**
   * Saves a cause, which tells operators why the outcome is unknown. Failures are ignored. A cause is stored as the
   * record's only checkpoint, so it is not saved if it would overwrite a checkpoint of the effect.
   */
  async saveCause(name: string, leaseMs?: number): Promise<void> {
    const { client, address, attempt } = this.#held;
    if (this.#step > 0n || attempt.unguarded || this.#heartbeat.signal.aborted) return;
    const saving = client.checkpoint(address, { token: attempt.token, name, leaseMs, timeoutMs: CAUSE_TIMEOUT_MS });
    const outcome = await this.#track(saving).catch(() => undefined);
    this.#isCauseRejected = outcome !== undefined && renewalOf(outcome).kind === "lost";
  }

  /** Whether a response has shown that the record no longer belongs to this attempt. */
  get isLost(): boolean {
    return this.#isCauseRejected || this.#heartbeat.signal.aborted;
  }

  #track<T>(call: Promise<T>): Promise<T> {
    this.#inFlight = Promise.allSettled([this.#inFlight, call]).then(() => {});
    return call;
  }

  /** Lets the next attempt take over immediately. If the call fails, the lease expires as usual. */
  async endLease(): Promise<void> {
    const { client, address, attempt } = this.#held;
    this.#isEnding = true;
    await this.#inFlight; // a renewal that arrived later would revive the lease
    this.stop();
    if (attempt.unguarded || this.#heartbeat.signal.aborted) return;
    await client.renew(address, { token: attempt.token, endLease: true }).catch(() => {});
  }

  stop(): void {
    this.#heartbeat.close();
  }
}

/** Converts the sidecar's outcome for the heartbeat. An unrecognized outcome does not count as a lost lease. */
function renewalOf(outcome: RenewOutcome | CheckpointOutcome): Renewal {
  switch (outcome.kind) {
    case "fenced":
    case "finished":
    case "notFound":
      return { kind: "lost", why: `the attempt is lost: ${outcome.kind}` };
    case "unknown":
      return { kind: "renewed", validMs: Number.POSITIVE_INFINITY };
    default:
      return { kind: "renewed", validMs: Math.max(outcome.leaseMs, 1) };
  }
}
