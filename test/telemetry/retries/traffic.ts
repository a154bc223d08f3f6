/** Seeded synthetic traffic for the anomaly detector: ordinary callers with varied habits, and planted abusers. */
import { seeded } from "../../../bench/random.ts";
import type { BeginOutcome } from "../../../src/domain/begin.ts";
import type { CompleteCommand, CompleteOutcome } from "../../../src/domain/complete.ts";
import { RetryAnalytics } from "../../../src/telemetry/retries/analytics.ts";
import { FEATURE_NAMES, type FeatureName } from "../../../src/telemetry/retries/features.ts";
import { RETRY_WINDOW_MS } from "../../../src/telemetry/retries/retry-tracker.ts";

/** Averages. `keys` is per window, the others are per key. */
export interface Habit {
  readonly name: string;
  readonly keys: number;
  readonly replays: number;
  /** Retries while the attempt runs. An impatient caller sends them without waiting. */
  readonly polls: number;
  readonly isImpatient: boolean;
  readonly mismatches: number;
  readonly failures: number;
  /** Share of keys that have the caller's most common payload. */
  readonly samePayload: number;
}

const RETRY_AFTER_MS = 1000;
const CHARGE = { namespace: "pay", operation: "charge", stream: "" };

export class Traffic {
  readonly analytics = new RetryAnalytics(() => this.now);
  now = 0;
  readonly #random: () => number;
  #token = 0n;

  constructor(seed: number) {
    this.#random = seeded(seed);
  }

  /** Most callers hardly retry. Some have a bad network, poll, sell one product, or get many declines. */
  ordinary(name: string): Habit {
    const kind = this.#random();
    const [low, high] = kind < 0.55 ? [0, 0.03] : kind < 0.88 ? [0.05, 0.4] : [0.5, 1.5];
    return {
      name,
      keys: Math.min(600, this.#logNormal(15, 1.1)),
      replays: this.#between(low, high),
      polls: this.#random() < 0.06 ? this.#between(1, 3) : this.#between(0, 0.05),
      isImpatient: this.#random() < 0.2,
      mismatches: this.#random() < 0.1 ? this.#between(0, 0.06) : 0,
      failures: Math.min(0.35, this.#logNormal(0.04, 0.9)),
      samePayload: this.#random() < 0.2 ? this.#between(0, 0.15) : 0,
    };
  }

  /** An ordinary caller with one abnormal habit of varied strength. */
  abuser(name: string, feature: FeatureName): Habit {
    const keys = this.#between(8, 60);
    const abuse: Record<FeatureName, Partial<Habit>> = {
      keys_per_request: { keys: this.#between(100, 500), samePayload: this.#between(0.5, 1) },
      mismatches: { keys: keys + 10, mismatches: this.#between(0.8, 5) },
      failures: { keys: this.#between(50, 400), failures: this.#between(0.7, 0.98) },
      early_retries: { keys, polls: this.#between(8, 40), isImpatient: true },
      duplicates: { keys, replays: this.#between(10, 60) },
    };
    return { ...this.ordinary(name), ...abuse[feature] };
  }

  /** Plays one window, in which each caller's volume varies, and moves the clock to its end. */
  window(habits: readonly Habit[]): void {
    for (const habit of habits) {
      for (let keys = this.#count(this.#logNormal(habit.keys, 0.3)); keys > 0; keys--) this.#effect(habit);
    }
    this.now += RETRY_WINDOW_MS;
  }

  /** A whole number from 0 to `count - 1`. */
  pick(count: number): number {
    return Math.floor(this.#random() * count);
  }

  /** Runs a new key to its end, and returns it. */
  charge(name: string, { payload = "", fails = false } = {}): string {
    const key = `order-${++this.#token}`;
    const record = this.#recordOf(name, payload || key);
    this.analytics.begin({ ...CHARGE, key }, { kind: "started", record } as unknown as BeginOutcome, name, 0);
    const command = { kind: fails ? "failed" : "succeeded" } as CompleteCommand;
    this.analytics.complete({ ...CHARGE, key }, { kind: "stored", record } as unknown as CompleteOutcome, command, "");
    return key;
  }

  /** Sends a Begin that finds a record, `afterMs` after the start of the window. */
  repeat(name: string, key: string, kind = "replay", afterMs = 0): void {
    const record = { ...this.#recordOf(name, key), token: 1n };
    const outcome = { kind, record, now: this.now + afterMs } as unknown as BeginOutcome;
    this.analytics.begin({ ...CHARGE, key }, outcome, name, kind === "in_progress" ? RETRY_AFTER_MS : 0);
  }

  #recordOf(owner: string, payload: string) {
    const fingerprint = { algorithm: "sha256", digest: Buffer.from(payload) };
    const { now } = this;
    return {
      createdAt: now,
      finishedAt: now,
      resultUntil: Infinity,
      expiresAt: Infinity,
      token: this.#token,
      attempts: 1,
      owner,
      fingerprint,
    };
  }

  #effect({ name, ...habit }: Habit): void {
    const address = { ...CHARGE, key: `order-${++this.#token}` };
    const record = this.#recordOf(name, this.#random() < habit.samePayload ? name : address.key);
    const begin = (kind: string, now: number, retryAfterMs = 0) =>
      this.analytics.begin(address, { kind, record, now } as unknown as BeginOutcome, name, retryAfterMs);
    begin("started", this.now);
    const pause = habit.isImpatient ? 10 : RETRY_AFTER_MS;
    for (let n = this.#count(habit.polls), at = this.now; n > 0; n--, at += pause) {
      begin("in_progress", at, RETRY_AFTER_MS);
    }
    const command = { kind: this.#random() < habit.failures ? "failed" : "succeeded" } as CompleteCommand;
    this.analytics.complete(address, { kind: "stored", record } as unknown as CompleteOutcome, command, "");
    for (let n = this.#count(habit.replays); n > 0; n--) begin("replay", this.now);
    for (let n = this.#count(habit.mismatches); n > 0; n--) begin("mismatch", this.now);
  }

  #between(low: number, high: number): number {
    return low + this.#random() * (high - low);
  }

  #logNormal(median: number, sigma: number): number {
    const normal = Math.sqrt(-2 * Math.log(1 - this.#random())) * Math.cos(2 * Math.PI * this.#random());
    return median * Math.exp(sigma * normal);
  }

  /** A Poisson count. */
  #count(mean: number): number {
    let [count, left] = [-1, mean];
    for (; left >= 0; count++) left += Math.log(1 - this.#random());
    return mean === 0 ? 0 : count;
  }
}

/** Half an hour of 1,000 ordinary callers. Twenty abusers join for the last 15 minutes. */
export function plantedAbusers(seed: number) {
  const traffic = new Traffic(seed);
  const ordinary = Array.from({ length: 1000 }, (_, n) => traffic.ordinary(`shop-${n}`));
  const abusers = FEATURE_NAMES.flatMap((feature) =>
    [1, 2, 3, 4].map((n) => traffic.abuser(`abuser-${feature}-${n}`, feature)),
  );
  for (let window = 0; window < 6; window++) traffic.window(window < 3 ? ordinary : [...ordinary, ...abusers]);
  const anomalies = traffic.analytics.detector.anomalies();
  return {
    abusers: anomalies.filter(({ caller }) => caller?.startsWith("abuser-")),
    others: anomalies.filter(({ caller }) => !caller?.startsWith("abuser-")),
  };
}
