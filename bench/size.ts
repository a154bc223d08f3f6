/**
 * How many items a process answers before the first round. V8 optimizes what is done once an item after so many items,
 * however long they take: one of BeginBatch(100) costs four times as much CPU among the first 40 000 as after 280 000.
 */
export interface WarmUp {
  readonly batches: number;
  /** Items in calls of one each, where most of the work is that of gRPC. */
  readonly single: number;
  /** The same on the embedded store, which does more of an item itself. */
  readonly embedded: number;
}

const WARM: WarmUp = { batches: 300_000, single: 60_000, embedded: 150_000 };

/** How much is measured, and how long it may take. */
export interface RunSize {
  readonly rounds: number;
  /**
   * Sets of processes that share the rounds, one after the other. Two copies of a program differ by a tenth for as long
   * as they run, by what V8 optimizes when and where the system puts it: no number of rounds shows that, new copies do.
   */
  readonly sets: number;
  readonly burstMs: number;
  readonly warmUp: WarmUp;
  /** Once this has passed no further round is begun but for the first three, s: a slow machine gets fewer rounds. */
  readonly secondsMax: number;
  /** Room that a Redis has beforehand for the keys of the run, as a share of what the whole needs; a power of two. */
  readonly redisRoom: number;
  /** How many records there are when the cost of one is looked at, rising. */
  readonly scaleRecords: readonly number[];
  /** Bursts of each kind at each of these sizes. */
  readonly scaleRounds: number;
  /** The largest embedded store, the effects that its costs are averaged over, and how long its latency is measured. */
  readonly growth: { readonly records: number; readonly effects: number; readonly seconds: number };
  /** Starts of a sidecar of each kind. */
  readonly starts: number;
  /** How long a sidecar is called while its memory is watched, s. */
  readonly loadSeconds: number;
  /** The inbox's large backlog, in events. The small one is a tenth of it. */
  readonly backlog: number;
}

export const QUICK: RunSize = {
  rounds: 4,
  sets: 1,
  burstMs: 300,
  // Enough for the batches; a minute is too short for single calls, which are measured before they settle.
  warmUp: { batches: 200_000, single: 5000, embedded: 5000 },
  secondsMax: 40,
  redisRoom: 1 / 4,
  scaleRecords: [1000, 50_000],
  scaleRounds: 4,
  growth: { records: 100_000, effects: 12_000, seconds: 3 },
  starts: 2,
  loadSeconds: 3,
  backlog: 10_000,
};

export const FULL: RunSize = {
  rounds: 10,
  sets: 1,
  burstMs: 800,
  warmUp: WARM,
  secondsMax: 900,
  redisRoom: 1,
  scaleRecords: [1000, 100_000, 1_000_000],
  scaleRounds: 10,
  growth: { records: 2_000_000, effects: 180_000, seconds: 54 },
  starts: 9,
  loadSeconds: 20,
  backlog: 100_000,
};

/** For latency and throughput, which run every round twice: with one caller and with many. */
export const LATENCY: RunSize = { ...FULL, rounds: 7, burstMs: 500, redisRoom: 1 / 4 };

/** For the guard beside other HTTP servers. Every round runs twice, as for latency. */
export const GUARD: RunSize = { ...LATENCY, rounds: 15, sets: 3, burstMs: 400 };

/** For the Kafka adapter: a round is a tenth of the backlog, and each takes about 20 s for all variants. */
export const KAFKA: RunSize = { ...FULL, rounds: 5, backlog: 80_000 };

/** For the outbox: a round is a tenth of the backlog for each store. */
export const OUTBOX: RunSize = { ...FULL, rounds: 5 };

/** For two builds beside each other: sets of processes count for more than rounds. */
export const AGAINST: RunSize = {
  ...FULL,
  rounds: 35,
  sets: 5,
  burstMs: 500,
  // Less than elsewhere: one process answers the batches and the single calls of a store.
  warmUp: { batches: 200_000, single: 60_000, embedded: 60_000 },
  secondsMax: 720,
  redisRoom: 1 / 4,
  starts: 15,
};

export const AGAINST_QUICK: RunSize = {
  ...AGAINST,
  rounds: 15,
  burstMs: 300,
  warmUp: { batches: 100_000, single: 30_000, embedded: 30_000 },
  secondsMax: 300,
  starts: 5,
};
