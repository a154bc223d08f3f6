import { type DurationMs, durationMs } from "../../base/units.ts";
import { type Effect, effectOf } from "./effect.ts";
import type { Observation } from "./observation.ts";
import { type Identity, RecentRequests } from "./recent-requests.ts";

/** How long after a request an equal one with another key may be its retry, ms; people buy the same again later. */
const NEW_KEY_MS_MAX = 60_000;

/** What a request has to do with earlier ones. */
export type RequestMatch = Duplicate | { readonly kind: "other-scope" | "other-key" };

/** A request that repeats an earlier one: equal in scope, route, body and idempotency key. */
export interface Duplicate {
  readonly kind: "duplicate";
  /** Time between the starts of this request and of the latest one before it. */
  readonly gap: DurationMs;
  /** True if an equal request still ran when this one came. */
  readonly isConcurrent: boolean;
  /** Whether the effect happened once more: `unknown` if that of this request, or of those before, is not known. */
  readonly repeated: Effect;
}

/**
 * Finds the requests that repeat earlier ones within the window, which begins at the first of them. Requests are given
 * in about the order in which they ended.
 *
 * Two requests that are equal but for their idempotency keys are two on purpose, and no duplicates. Within a minute
 * they are reported as `other-key`: a client that makes a new key for each retry looks like that. An equal request with
 * the same key in another scope is `other-scope`: the caller's token had changed.
 */
export class DuplicateFinder {
  readonly #requests: RecentRequests;
  readonly #keys: RecentRequests;
  readonly #withoutKey = new RecentRequests(NEW_KEY_MS_MAX);

  constructor(window: DurationMs) {
    this.#requests = new RecentRequests(window);
    this.#keys = new RecentRequests(window);
  }

  /** Adds the next request; undefined if nothing like it came before. */
  add(observation: Observation): RequestMatch | undefined {
    const { at, took, ended, request, scope, key, replayed } = observation;
    const sighting = { at, endedAt: at + took, effect: replayed ? "none" : effectOf(ended) };
    const ofRequest = halvesOf(request);
    const ofScope = halvesOf(scope);
    const ofKey = halvesOf(key);
    const earlier = this.#requests.add(combine(ofRequest, ofScope, ofKey), sighting);
    const [inOtherScope, withOtherKey] =
      key === undefined
        ? []
        : [
            this.#keys.add(combine(ofRequest, NONE, ofKey), sighting),
            this.#withoutKey.add(combine(ofRequest, ofScope, NONE), sighting),
          ];
    if (earlier === undefined) {
      if (inOtherScope !== undefined) return { kind: "other-scope" };
      return withOtherKey === undefined ? undefined : { kind: "other-key" };
    }
    return {
      kind: "duplicate",
      gap: durationMs(Math.abs(at - earlier.lastAt)),
      isConcurrent: at < earlier.endedAt,
      repeated: repeatedEffect(sighting.effect, earlier),
    };
  }
}

function repeatedEffect(effect: Effect, { hasDone, hasUnknown }: { hasDone: boolean; hasUnknown: boolean }): Effect {
  if (effect === "none" || !(hasDone || hasUnknown)) return "none";
  return effect === "done" && hasDone ? "done" : "unknown";
}

const NONE: Identity = { high: 0, low: 0 };

function halvesOf(digest: string | undefined): Identity {
  if (digest === undefined) return NONE;
  return { high: Number.parseInt(digest.slice(0, 8), 16), low: Number.parseInt(digest.slice(8), 16) };
}

/** Each part is multiplied by an odd number of its own, so that a scope is never taken for a key. */
function combine(request: Identity, scope: Identity, key: Identity): Identity {
  const mix = (one: number, other: number, third: number) =>
    (one ^ Math.imul(other, 0x9e3779b1) ^ Math.imul(third, 0x85ebca6b)) >>> 0;
  return { high: mix(request.high, scope.high, key.high), low: mix(request.low, scope.low, key.low) };
}
