/**
 * Follows the runbook, but only for the records that a correct checkout may leave to an operator. Any other record
 * keeps its order unfinished, which fails the trial.
 */
import type { Onceward } from "../../clients/typescript/src/index.ts";
import type { Crash } from "./faults.ts";
import type { Story } from "./scenarios.ts";
import type { Database } from "./services.ts";

/** The timeout of a provider's call. The lease must be shorter, so that a lease's end shows how long an attempt ran. */
export const TIMEOUT_MS = 5000;
export const LEASE_MS = 2000;
/** A held mail waits this many rounds, so that a shop that would send it again has the time to do so. */
const ROUNDS_BEFORE_RESOLVING = 6;

/** Whether the attempt's process could not know, or could not report, what became of its mail. */
function isReallyUnknown(
  { scenario, mailedBy, mailRequests }: Story,
  attempt: { readonly startedMs: number; readonly leaseEndMs: number; readonly hasThrown: boolean },
  crashes: readonly Crash[],
): boolean {
  if (mailRequests > 0 && [302, 303, 500].some((status) => scenario.mail?.includes(status))) return true;
  // On a busy machine, any mail can time out.
  if (attempt.leaseEndMs - attempt.startedMs >= TIMEOUT_MS) return true;
  // There, a Begin can also arrive late, and a lease can expire before its process is killed.
  const overlaps = ({ fromMs, untilMs }: Crash) =>
    attempt.startedMs <= untilMs + TIMEOUT_MS && fromMs <= attempt.leaseEndMs + TIMEOUT_MS;
  const isVictim = ({ victim }: Crash) => victim === "sidecar" || victim === (mailedBy ?? victim);
  return !attempt.hasThrown && crashes.some((crash) => overlaps(crash) && isVictim(crash));
}

export class Operator {
  readonly resolved = { charge: 0, receipt: 0 };
  readonly #onceward: Onceward;
  readonly #crashes: readonly Crash[];
  readonly #database: Database;
  readonly #roundsHeld = new Map<string, number>();

  constructor(onceward: Onceward, crashes: readonly Crash[], database: Database) {
    this.#onceward = onceward;
    this.#crashes = crashes;
    this.#database = database;
  }

  /** Rejects while the sidecar restarts. */
  async work(storyOf: (order: string) => Story | undefined): Promise<void> {
    for await (const { address, token } of this.#onceward.admin.list({ states: ["unknown"] })) {
      const story = storyOf(address.key);
      if (story === undefined) continue;
      if (story.scenario.isAlwaysInvalid) {
        // Another order's crash can make this charge unknown. It starts over, so the shop must still decline it itself.
        await this.#database.setOrderAge(story.customer, 0);
        await this.#onceward.admin.resolve(address, { resolution: "retry", token, reason: "nothing was paid" });
        continue;
      }
      const operation = address.operation === "charge" ? "charge" : "receipt";
      const decision = operation === "charge" ? decideCharge(story) : await this.#decideMail(story, address.key, token);
      if (decision === undefined) continue;
      const { kind } = await this.#onceward.admin.resolve(address, {
        ...decision,
        token,
        reason: "checked the provider",
      });
      if (kind === "resolved") this.resolved[operation]++;
    }
  }

  async #decideMail(story: Story, key: string, token: bigint) {
    const rounds = (this.#roundsHeld.get(`${key} ${token}`) ?? 0) + 1;
    this.#roundsHeld.set(`${key} ${token}`, rounds);
    if (rounds < ROUNDS_BEFORE_RESOLVING) return undefined;
    const { records } = await this.#onceward.call("AdminService/FindRecords", { key, operation: "receipt" });
    const record = records.find(({ state }) => state === "UNKNOWN");
    if (record === undefined) return undefined;
    const attempt = {
      startedMs: Date.parse(record.startedAt ?? ""),
      leaseEndMs: Date.parse(record.leaseUntil ?? ""),
      hasThrown: record.checkpoint !== undefined,
    };
    if (!isReallyUnknown(story, attempt, this.#crashes)) return undefined;
    if (story.mailsSent > 0) return { resolution: "succeeded" } as const;
    // Not "retry": a stalled attempt could still send its mail.
    story.isMailAbandoned = true;
    return { resolution: "failed" } as const;
  }
}

function decideCharge({ scenario: { resolution }, stripeRequests, payments: [payment] }: Story) {
  if (resolution === undefined || stripeRequests < 2) return undefined; // Stripe has not replayed a 500
  if (resolution === "failed") return { resolution: "failed" } as const;
  if (payment === undefined) return undefined;
  const results = {
    "the id": { body: JSON.stringify(payment.id), contentType: "application/json" },
    "no result": undefined,
    "an omitted result": { bodySize: 1 },
  };
  return { resolution: "succeeded", result: results[resolution] } as const;
}
