import type { EpochMs } from "../base/units.ts";
import type { Point } from "./metric-snapshot.ts";

/** Why a delivery is not passed on: somebody has to mend something. */
export const WEBHOOK_REFUSALS = {
  unsigned: "The signature header or token is missing.",
  malformed: "The signature header or signed timestamp is malformed.",
  wrong_signature: "No signature or token matches any of the secrets.",
  too_old: "The signature is too old: a replay, or clock skew.",
  too_new: "The signed timestamp is ahead of this machine's clock.",
  id_missing: "The event id is missing.",
  id_reused: "The id belongs to a different event that was already received.",
  unordered: "The event has a stream but no sequence number.",
  too_long: "The body exceeds the size limit (`http.body_max`).",
} as const;

/** What becomes of a delivery. */
export const WEBHOOK_RESULTS = {
  taken: "The upstream accepted the delivery (2xx).",
  queued: "The event was stored in the inbox, which delivers it later.",
  failed: "The upstream rejected the delivery or did not respond. The sender must retry.",
  duplicate: "The upstream had already accepted the event and was not called, or the inbox had already stored it.",
  stale: "The upstream had already accepted a newer event of the stream and was not called.",
  postponed: "The event arrived out of order, or an earlier delivery was still in progress. The sender must retry.",
  unrecorded: "Forwarded without a record: it is not an event and has no id, such as a ping.",
  challenged: "The request had no Basic credentials and got 401. Some senders start every delivery this way.",
  unavailable: "The store did not respond, the inbox is full, or the body got no memory. The sender must retry.",
  ...WEBHOOK_REFUSALS,
} as const;

export type WebhookResult = keyof typeof WEBHOOK_RESULTS;

interface WebhookWarning {
  readonly code: string;
  readonly message: string;
  readonly namespace: string;
  readonly since: EpochMs;
}

/** After this many events in a row with an id, a path's warning always ends. */
const LEAD_MAX = 10;

/** Counts deliveries by the path at which they came, and by what became of them. */
export class WebhookCounters {
  readonly #byPath = new Map<string, Map<string, number>>();
  readonly #withoutId = new Map<string, number>();
  /** The paths where recent requests without an id outnumber those with one, and by how many. */
  readonly #warnings = new Map<string, { readonly lead: number; readonly warning: WebhookWarning }>();

  /** Shows new paths with zeros, so that a first rejection is an increase. New settings end the warnings. */
  configure(paths: readonly string[]): void {
    this.#warnings.clear();
    for (const path of paths.filter((one) => !this.#byPath.has(one))) {
      this.#byPath.set(path, new Map(Object.keys(WEBHOOK_RESULTS).map((result) => [result, 0])));
      this.#withoutId.set(path, 0);
    }
  }

  countWithoutId(path: string, latest: WebhookWarning): void {
    this.#withoutId.set(path, (this.#withoutId.get(path) ?? 0) + 1);
    const { lead = 0, warning = latest } = this.#warnings.get(path) ?? {};
    this.#warnings.set(path, { lead: Math.min(lead + 1, LEAD_MAX), warning });
  }

  countWithId(path: string): void {
    const known = this.#warnings.get(path);
    if (known !== undefined && known.lead > 1) this.#warnings.set(path, { ...known, lead: known.lead - 1 });
    else this.#warnings.delete(path);
  }

  get warnings(): readonly WebhookWarning[] {
    return [...this.#warnings.values()].map(({ warning }) => warning);
  }

  withoutIdPoints(): Point[] {
    return [...this.#withoutId].map(([path, value]) => ({ attributes: { "onceward.webhook.path": path }, value }));
  }

  /** Counts a delivery at a path that was added. */
  count(path: string, result: WebhookResult): void {
    const results = this.#byPath.get(path);
    results?.set(result, (results.get(result) ?? 0) + 1);
  }

  points(): Point[] {
    return [...this.#byPath].flatMap(([path, results]) =>
      [...results].map(([result, value]) => ({
        attributes: { "onceward.webhook.path": path, "onceward.webhook.result": result },
        value,
      })),
    );
  }
}
