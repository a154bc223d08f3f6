import type { Duplicate, RequestMatch } from "../../domain/observation/duplicates.ts";
import type { Observation, ObservedSettings } from "../../domain/observation/observation.ts";
import { type Money, MoneySums } from "./money.ts";

/** What is told of one route, or of all together. Counts are of requests. */
export interface RouteReport {
  readonly route: string;
  readonly requests: number;
  /** Those with an idempotency key. */
  readonly withKey: number;
  /** Equal to an earlier one in scope, route, body and key. */
  readonly duplicates: number;
  readonly duplicatesWithKey: number;
  /** Duplicates that succeeded, though an earlier equal request had. */
  readonly succeededTwice: number;
  /** Duplicates whose effect may have been the second: one of the two ended with a 5xx or without an answer. */
  readonly perhapsTwice: number;
  /** The amounts of those that succeeded twice. */
  readonly atStake: readonly Money[];
  /** Longest time that an answer took, ms. */
  readonly slowestAnswerMs: number;
  /** Shortest time between two equal requests, ms; absent without duplicates. */
  readonly shortestRetryMs?: number;
  /** Duplicates that came while an earlier one still ran. */
  readonly concurrent: number;
  /** Equal but for the idempotency key, within a minute. */
  readonly otherKey: number;
  /** Equal with the same key, but the scope had changed. */
  readonly otherScope: number;
  /** Those that do not say whose they are. */
  readonly withoutScope: number;
  /** Those whose scope is a token that expires. */
  readonly expiringScope: number;
  /** The latest settings that the route was observed with; undefined if the logs do not have them. */
  readonly settings: ObservedSettings | undefined;
  /** True if some requests were observed with other or unknown settings. */
  readonly hasMixedSettings: boolean;
}

export function sameSettings(one: ObservedSettings | undefined, other: ObservedSettings | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  return one.key === other.key && one.scope === other.scope && one.preset === other.preset;
}

/** Adds up the requests of one route. */
export class RouteSummary {
  readonly #route: string;
  readonly #atStake = new MoneySums();
  readonly #counts = {
    requests: 0,
    withKey: 0,
    duplicates: 0,
    duplicatesWithKey: 0,
    succeededTwice: 0,
    perhapsTwice: 0,
    slowestAnswerMs: 0,
    concurrent: 0,
    otherKey: 0,
    otherScope: 0,
    withoutScope: 0,
    expiringScope: 0,
  };
  #shortestRetryMs: number | undefined;
  #settings: ObservedSettings | undefined;
  #hasMixedSettings = false;

  constructor(route: string) {
    this.#route = route;
  }

  add(observation: Observation, finding: RequestMatch | undefined): void {
    const { took, ended, scope, scopeExpires, key, settings } = observation;
    const counts = this.#counts;
    if (counts.requests > 0 && !sameSettings(this.#settings, settings)) this.#hasMixedSettings = true;
    this.#settings = settings ?? this.#settings;
    counts.requests++;
    if (key !== undefined) counts.withKey++;
    if (scope === undefined) counts.withoutScope++;
    if (scopeExpires) counts.expiringScope++;
    if (typeof ended === "number" && took > counts.slowestAnswerMs) counts.slowestAnswerMs = took;
    if (finding?.kind === "other-key") counts.otherKey++;
    if (finding?.kind === "other-scope") counts.otherScope++;
    if (finding?.kind === "duplicate") this.#addDuplicate(observation, finding);
  }

  #addDuplicate({ key, amount, currency }: Observation, { gap, isConcurrent, repeated }: Duplicate): void {
    const counts = this.#counts;
    counts.duplicates++;
    if (key !== undefined) counts.duplicatesWithKey++;
    if (isConcurrent) counts.concurrent++;
    if (repeated === "unknown") counts.perhapsTwice++;
    if (repeated === "done") {
      counts.succeededTwice++;
      if (amount !== undefined) this.#atStake.add(amount, currency);
    }
    this.#shortestRetryMs = Math.min(gap, this.#shortestRetryMs ?? gap);
  }

  report(inMinorUnits: boolean): RouteReport {
    const shortest = this.#shortestRetryMs;
    return {
      route: this.#route,
      ...this.#counts,
      atStake: this.#atStake.list(inMinorUnits),
      ...(shortest !== undefined && { shortestRetryMs: shortest }),
      settings: this.#settings,
      hasMixedSettings: this.#hasMixedSettings,
    };
  }
}
