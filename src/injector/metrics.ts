/** Counts what the injector does, and writes it in Prometheus' text format (version 0.0.4). */
import type { EpochMs } from "../base/units.ts";

/** The results of a review. `invalid` means that the request was no review. */
const RESULTS = ["inject", "mend", "leave", "refuse", "invalid"] as const;
type Result = (typeof RESULTS)[number];

/** The files that are read again while the injector runs. */
const WATCHED = ["certificate", "template"] as const;
export type WatchedFile = (typeof WATCHED)[number];

export class InjectorCounters {
  readonly #reviews = new Map<Result, number>();
  readonly #reloads = new Map<string, number>();

  count(result: Result): void {
    this.#reviews.set(result, this.reviews(result) + 1);
  }

  reviews(result: Result): number {
    return this.#reviews.get(result) ?? 0;
  }

  countReload(what: WatchedFile, isGood: boolean): void {
    const name = labelsOf(what, isGood);
    this.#reloads.set(name, (this.#reloads.get(name) ?? 0) + 1);
  }

  reloads(what: WatchedFile, isGood: boolean): number {
    return this.#reloads.get(labelsOf(what, isGood)) ?? 0;
  }
}

function labelsOf(what: WatchedFile, isGood: boolean): string {
  return `what="${what}",result="${isGood ? "taken" : "refused"}"`;
}

/**
 * Name of the metric with the end of the certificate. Alert on it, because no labelled pod can be created after that
 * time.
 */
const EXPIRY = "onceward_injector_cert_expiry_timestamp_seconds";

export function injectorMetrics(counters: InjectorCounters, notAfter: EpochMs): string {
  const reviews = RESULTS.map((result) => `{result="${result}"} ${counters.reviews(result)}`);
  const reloads = WATCHED.flatMap((what) =>
    [true, false].map((isGood) => `{${labelsOf(what, isGood)}} ${counters.reloads(what, isGood)}`),
  );
  return [
    metric("onceward_injector_reviews_total", "counter", "Admission reviews, by result.", reviews),
    metric("onceward_injector_reloads_total", "counter", "File reloads, accepted or rejected.", reloads),
    metric(EXPIRY, "gauge", "Expiry time of the current certificate, in Unix seconds.", [` ${notAfter / 1000}`]),
  ].join("");
}

function metric(name: string, type: string, help: string, samples: readonly string[]): string {
  const lines = samples.map((sample) => `${name}${sample}\n`);
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join("")}`;
}
