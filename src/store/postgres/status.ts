import { monotonicMs } from "../../base/clock.ts";
import { SLOT_COUNT } from "../../base/units.ts";
import { describePostgresUrl } from "../../config/postgres/url.ts";
import { DATA_LOST, lossReport, relevantLosses } from "../losses.ts";
import type { RemovalCounts, StoreStatus, Warning } from "../port.ts";
import { isMisconfigured, SHARD } from "./errors.ts";
import type { Session } from "./session.ts";

/** How long a rejected statement is reported, ms. */
const REJECTION_MS = 30_000;

const isLoss = ({ code }: Warning): boolean => code === DATA_LOST;

/** Builds the store's status, and logs each warning when it first appears. */
export class StatusReporter {
  readonly #session: Session;
  #warnings: readonly Warning[] = [];

  constructor(session: Session) {
    this.#session = session;
  }

  status(removed: RemovalCounts): StoreStatus {
    const { obstacle, facts, meta, lastRejection, writeProblem, deps } = this.#session;
    const { clock, logger, retentionMax, login } = deps;
    const losses = lossReport(relevantLosses(meta.losses ?? [], clock.now(), retentionMax), SHARD);
    const isRejecting = lastRejection !== undefined && monotonicMs() - lastRejection.at < REJECTION_MS;
    const findings = [
      ...facts.findings,
      ...(isRejecting ? [{ code: "CALLS_REJECTED", message: lastRejection.reason }] : []),
    ];
    const before = this.#warnings;
    const sinceOf = (code: string) => before.find((known) => known.code === code)?.since ?? clock.now();
    this.#warnings = [
      ...findings.map(({ code, message }) => ({ code, message: `PostgreSQL: ${message}`, since: sinceOf(code) })),
      ...losses.warnings,
    ];
    for (const { code, message, since } of this.#warnings) {
      if (!before.some((known) => known.code === code && known.since === since))
        logger.warn({ shard: SHARD, code }, message);
    }
    if (before.some(isLoss) && losses.gaps.length === 0) logger.info({ shard: SHARD }, "no gap window remains");
    const { state = "serving", reason = writeProblem ? `it rejects writes: ${writeProblem}` : "" } = obstacle ?? {};
    const address = describePostgresUrl(login.url).slice("postgres://".length);
    return {
      kind: "postgres",
      serving: reason === "",
      reason: reason && `PostgreSQL: ${reason}`,
      wrongTable: meta.exporting?.isMoved === true,
      isUnsupported: obstacle?.staysClosed === true || isMisconfigured(obstacle?.error.cause),
      shards: [{ name: SHARD, address, state, reason, slots: SLOT_COUNT, removed }],
      durability: facts.durability,
      warnings: this.#warnings,
      gaps: losses.gaps,
    };
  }
}
