/** A week of a shop's requests, as sidecars record them, with duplicates planted in it. */
import { durationMs, epochMs } from "../../../src/base/units.ts";
import { formatHeader, formatObservation, type Observation } from "../../../src/domain/observation/observation.ts";

const START = Date.UTC(2026, 10, 2);
const WEEK_MS = 7 * 86_400_000;
const ROUTES = ["POST /v1/charges", "POST /v1/orders/{id}/refunds", "POST /v1/orders", "PATCH /v1/customers/{id}"];
/** Delays between a request and its duplicate, in ms: double clicks, client timeouts and rerun jobs. */
const GAPS = [120, 400, 900, 2000, 3100, 5200, 10_100, 30_400, 31_000, 61_000, 900_000, 7_200_000];

interface Planted {
  readonly requests: number;
  readonly duplicates: number;
  /** Duplicates that succeeded after the first request had also succeeded. */
  readonly succeededTwice: number;
}

/** A digest of the length that logs have. */
export function digest(number: number): string {
  return number.toString(16).padStart(16, "0");
}

/** Generates deterministic requests, sorted by their end time. */
export function recordedWeek({ requests, duplicates, succeededTwice }: Planted): Observation[] {
  const random = pseudoRandom();
  const first = Array.from({ length: requests - duplicates }, (_, n): Observation => {
    const at = START + Math.floor(((n + random()) / (requests - duplicates)) * WEEK_MS);
    return {
      ...{ at: epochMs(at), took: durationMs(30 + Math.floor(random() ** 8 * 9000)) },
      ...{ route: ROUTES[Math.floor(random() ** 1.5 * ROUTES.length)] ?? "", ended: random() < 0.03 ? 422 : 201 },
      ...{ request: digest(n + 1), scope: digest(1 + Math.floor(random() * 500)) },
      ...{ amount: `${1 + Math.floor(random() * 300)}.${random() < 0.5 ? "00" : "95"}`, currency: "EUR" },
    };
  });
  const again = Array.from({ length: duplicates }, (_, n) => {
    // Most are on Thursday, when a client's timeout was too short.
    const share = (n % 3 === 0 ? random() : 0.53 + random() * 0.05) * 0.95;
    // Adding n to a multiple of `duplicates` ensures that no request is picked twice.
    const place = Math.floor((share * first.length) / duplicates) * duplicates + n;
    const one = first[place];
    if (one === undefined) throw new Error("too few requests for so many duplicates");
    const isTwice = n < succeededTwice;
    first[place] = { ...one, ended: isTwice ? 201 : 422 };
    const gap = GAPS[Math.floor(random() * GAPS.length)] ?? 0;
    return { ...one, at: epochMs(one.at + gap), took: durationMs(50), ended: 201 };
  });
  return [...first, ...again].sort((one, other) => one.at + one.took - other.at - other.took);
}

/** The text of a log. */
export function logOf(observations: readonly Observation[], id = "a"): string {
  return formatHeader(id) + observations.map(formatObservation).join("");
}

/** Numbers from 0 to 1, the same in each run. */
function pseudoRandom(): () => number {
  let state = 7;
  return () => {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  };
}
