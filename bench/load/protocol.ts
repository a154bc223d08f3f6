/** What one caller repeats. */
export type Calls = GuardCalls | Batches;

/** The same in batches of 100. */
export type Batches = `${GuardCalls}-100`;

/** What can be asked of anything that keeps an effect from running twice; a mix holds 5 % duplicates. */
export type GuardCalls = "pairs" | "replays" | "mix";

/** Whom it calls, and with what. */
export type Workload =
  | { readonly client: "grpc"; readonly address: string; readonly calls: Calls; readonly isOrdered?: boolean }
  /** Our TypeScript client, which sends the calls of one event-loop turn together. */
  | {
      readonly client: "library";
      readonly address: string;
      readonly calls: GuardCalls;
      readonly resultBytes?: number | undefined;
    }
  /** A mix from that client, whose duplicates replay any of the numbered records that fill the store. */
  | { readonly client: "library-old-keys"; readonly address: string; readonly records: number }
  /** POST requests with an `Idempotency-Key`. */
  | { readonly client: "http"; readonly address: string; readonly calls: GuardCalls };

/** The kind of calls, without the size of their batches. */
export function kindOf(calls: Calls): GuardCalls {
  return calls.replace(/-\d+$/, "") as ReturnType<typeof kindOf>;
}

/** Items that one call carries. */
export function itemsOf(calls: Calls): number {
  return Number(/\d+$/.exec(calls)?.[0] ?? 1);
}

/** To a load process. Every order gets one answer, with its id. */
export type Order =
  | { readonly id: number; readonly order: "prepare"; readonly variant: string; readonly workload: Workload }
  | ({ readonly id: number; readonly order: "burst"; readonly variant: string } & BurstOptions)
  | ({ readonly id: number; readonly order: "offer"; readonly variant: string } & OfferOptions);

export interface BurstOptions {
  /** Callers that each make their next call when the last one is answered. */
  readonly loops: number;
  readonly ms: number;
}

/** Steps begin when they are due, whether earlier ones were answered or not. */
export interface OfferOptions {
  readonly stepsPerSecond: number;
  readonly ms: number;
  /** The load fails if more steps than this have no response. */
  readonly unansweredMax?: number;
}

export type Answer =
  | { readonly id: number; readonly burst?: Burst }
  /** Why the order could not be carried out. */
  | { readonly id: number; readonly error: string };

/** What one burst of calls came to. */
export interface Burst {
  /** Decisions that were answered; every item of a batch is one. */
  readonly calls: number;
  /** From the first call to the last answer. */
  readonly seconds: number;
  /** ms, by the name of the call; a batch is one call here. For offered load, see {@link OFFERED}. */
  readonly latencies: Readonly<Record<string, Float64Array>>;
}

/** Name of the latency of a whole step, such as a Begin and its Complete. Only bursts with one caller have it. */
export const WHOLE_STEP = "operation";

/** What the latencies of an offered load are called: of a whole step from when it was due, and of its sending alone. */
export const OFFERED = { step: "step", sentLate: "sent late" } as const;
