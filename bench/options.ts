import { randomInt } from "node:crypto";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { LANGUAGES } from "./clients/languages.ts";
import { BUILD_VARIANT_NAMES, SIDECAR_VARIANT_NAMES } from "./side-by-side/variants.ts";
import { AGAINST, AGAINST_QUICK, FULL, GUARD, KAFKA, LATENCY, OUTBOX, QUICK, type RunSize } from "./size.ts";

const SUITES = [
  "growth",
  "scale",
  "holds",
  "input",
  "process",
  "latency",
  "guard",
  "postgres",
  "inbox",
  "outbox",
  "encryption",
  "journal-writes",
  "csv",
  "journal",
  "kafka",
  "overload",
  "soak",
] as const;
/** `against` is selected by `--against` without a suite. */
type SuiteName = (typeof SUITES)[number] | "against";

export const INBOX_STORES = ["redis", "embedded"] as const;
export const INBOX_PARTS = [...INBOX_STORES, "calls"] as const;

export const POSTGRES_PARTS = ["cpu", "scale", "disk", "memory", "inbox"] as const;

export const GROWTH_PARTS = ["writes", "cpu", "tail", "load", "replays"] as const;

export const STORES = ["embedded", "redis", "postgres"] as const;
export const OVERLOAD_PATHS = [...LANGUAGES, "unary", "guard"] as const;

export const SOAK_STORES = ["embedded", "redis"] as const;
const SOAK_MINUTES = { full: 20, quick: 1 } as const;

/** The suites whose figures are in the manual or in bench/RESULTS.md. */
export const SAVED_SUITES: readonly SuiteName[] = [
  "latency",
  "scale",
  "process",
  "postgres",
  "encryption",
  "journal-writes",
  "outbox",
  "overload",
];

/** Two copies of one build differ by a tenth for as long as they run: fewer sets of processes tell of these alone. */
const SETS_MIN = 5;

export interface Options {
  readonly suite: SuiteName;
  readonly size: RunSize;
  /** The folder of a checkout whose build is compared with this one's, instead of variants with each other. */
  readonly against: string | undefined;
  readonly seed: number;
  /** Undefined = every variant. */
  readonly only: readonly string[] | undefined;
  /** Callers at once. Undefined = what the suite takes by itself. */
  readonly loops: number | undefined;
  /** Calls a second that are offered for the latencies. Undefined = half of what the slowest variant served. */
  readonly rate: number | undefined;
  /** Length of the soak on each store. */
  readonly minutes: number;
  /** The container limit that the overload's sidecar is configured for, MiB. Undefined = none. */
  readonly memoryLimitMiB: number | undefined;
  /** Whether processes are kept on cores of their own where that is possible. */
  readonly pin: boolean;
  readonly jsonFile: string | undefined;
  /** Whether the figures replace those of the suite's last run in the manual. */
  readonly save: boolean;
  /** Where filled stores are kept for later runs. Undefined = they are deleted. */
  readonly storesDirectory: string | undefined;
  /** Where every sidecar leaves a CPU profile of its whole life. */
  readonly profileDirectory: string | undefined;
}

/** What is wrong with the command line, in words. */
export class UsageError extends Error {}

const WARM = FULL.warmUp;

/** Breaks a list into lines that fit the second column of the usage text. */
function wrapped(names: readonly string[]): string {
  return (names.join(", ").match(/\S.{0,99}(?= |$)/g) ?? []).join(`\n${" ".repeat(18)}`);
}

export const USAGE = `npm run bench -- SUITE [options]
npm run bench -- --against DIR [options]

  growth          bytes written, CPU and p99 on a large embedded store, and latency by load on it and on Redis;
                  accepts --against; --only accepts parts: ${GROWTH_PARTS.join(", ")}
  scale           latency and record size with ${FULL.scaleRecords.join(", ")} records, and
                  bytes per effect over a week, beside Powertools
  holds           startup, census and listing by number of held keys; --only accepts stores: ${STORES.join(", ")}
  input           the cost of large requests, settings files and lists at two sizes; accepts --against
  process         the sidecar's memory, idle and under load, and its startup time
  latency         latency and throughput of the client, gRPC and the guard on each store
  guard           the guard's added latency and CPU, beside a plain proxy and node-idempotency in the service
  inbox           the inbox's CPU per event and its memory with a large backlog;
                  its calls to Redis, also of the build of --against;
                  --only accepts parts: ${INBOX_PARTS.join(", ")}
  outbox          the outbox's rates and delay beside Graphile Worker, and its time and memory with a large
                  backlog; accepts --against; --only accepts stores: ${STORES.join(", ")}
  encryption      the sidecar's CPU with and without encryption
  journal-writes  the sidecar's CPU with and without a journal
  postgres        the PostgreSQL store's CPU beside INSERT … ON CONFLICT and UPDATE, and with the two largest record
                  counts; its disk use; the sidecar's memory; the inbox's latency;
                  --only accepts parts: ${POSTGRES_PARTS.join(", ")}
  csv             the CPU time of reconcile and list --csv at two sizes
  journal         list and reconcile --verify by the journal's size; --only accepts stores: ${STORES.join(", ")}
  kafka           the Java Kafka adapter's throughput compared with no deduplication, and its memory by backlog
  overload        twice the peak rate for 20 s, and a burst, on every store and path (14 minutes); --only accepts
                  ${[...STORES, ...OVERLOAD_PATHS].join(", ")}
  soak            whether memory, file descriptors, store size and p99 latency level off under gRPC, guard and
                  inbox traffic; --only accepts stores: ${SOAK_STORES.join(", ")}

  --against DIR   compare this build with the built checkout in DIR, and that build with itself to show the noise.
                  Takes ${minutes(AGAINST)} minutes, ${minutes(AGAINST_QUICK)} with --quick, longer on a busy machine.
                  By default ${BUILD_VARIANT_NAMES.join(", ")}; --only accepts
                  ${wrapped(SIDECAR_VARIANT_NAMES)}
  --quick         fewer and shorter rounds, and ${QUICK.scaleRecords.join(" and ")} records (scale)
  --only a,b      run only these parts of the suite
  --records a,b   record counts for scale, holds and postgres, in ascending order; 10000000 is slow
  --stores DIR    keep the stores that growth fills in DIR, and reuse them
  --rate N        calls per second for open-loop latency (default: half the slowest variant's throughput)
  --minutes N     length of the soak on each store (${SOAK_MINUTES.full})
  --limit-mib N   run the overload's sidecar as the charts do under this memory limit, without enforcing it, and
                  report its peak memory without mapped files
  --rounds N      bursts per variant (${FULL.rounds}); removes the time limit
  --sets N        spread the rounds over N sets of fresh processes (${FULL.sets}; ${AGAINST.sets} with --against)
  --burst N       length of a burst in ms (${FULL.burstMs})
  --warm-up N     items per process before the first round
                  (${WARM.batches} batched, ${WARM.single} unary, ${WARM.embedded} embedded)
  --loops N       concurrent callers (64)
  --no-pin        do not pin processes to cores
  --seed N        repeat the burst order of an earlier run
  --json FILE     write all measurements as JSON
  --save          update docs/performance.md, README.md and bench/RESULTS.md; only for
                  ${SAVED_SUITES.join(", ")}
  --cpu-prof DIR  write a CPU profile of each sidecar; this distorts the measurements
  --help
`;

function minutes({ secondsMax }: RunSize): number {
  return Math.round(secondsMax / 60);
}

/** What `--only` chooses from. */
function namesOf(suite: SuiteName): readonly string[] {
  if (suite === "inbox") return INBOX_PARTS;
  if (suite === "outbox" || suite === "holds" || suite === "journal") return STORES;
  if (suite === "postgres") return POSTGRES_PARTS;
  if (suite === "growth") return GROWTH_PARTS;
  if (suite === "soak") return SOAK_STORES;
  if (suite === "overload") return [...STORES, ...OVERLOAD_PATHS];
  return suite === "against" ? SIDECAR_VARIANT_NAMES : [];
}

/** Returns undefined if the usage text should be shown. */
export function readOptions(args: readonly string[]): Options | undefined {
  const { values, positionals } = parse(args);
  const { against } = values;
  const [name, ...more] = positionals;
  if (values.help || (name === undefined && against === undefined)) return undefined;
  const suite = name === undefined ? "against" : SUITES.find((one) => one === name);
  if (suite === undefined || more.length > 0) throw new UsageError(`there is no suite ${positionals.join(" ")}`);
  const size = sizeOf(suite, against !== undefined && suite !== "inbox" && suite !== "outbox", values.quick);
  const only = values.only?.split(",").map((one) => one.trim());
  const unknown = only?.filter((one) => !namesOf(suite).includes(one)) ?? [];
  if (unknown.length > 0) throw new UsageError(`there is no variant ${unknown.join(", ")}`);
  const rounds = integer("rounds", values.rounds);
  const warmUp = integer("warm-up", values["warm-up"]);
  const sets = integer("sets", values.sets) ?? size.sets;
  if (values.save && values.quick) throw new UsageError("--save keeps only full runs, so leave out --quick");
  if (values.save && !SAVED_SUITES.includes(suite))
    throw new UsageError(`the manual has no figures of ${suite}: use --json FILE instead of --save`);
  const memoryLimitMiB = integer("limit-mib", values["limit-mib"]);
  if (memoryLimitMiB !== undefined && suite !== "overload") throw new UsageError("--limit-mib is only for overload");
  if (against === "") throw new UsageError("--against needs the folder of a checkout");
  if (against !== undefined && !["growth", "inbox", "input", "outbox", "against"].includes(suite))
    throw new UsageError(`--against works alone or with growth, inbox, input or outbox, and not with ${suite}`);
  if (suite === "against" && sets < SETS_MIN)
    throw new UsageError(`--against needs at least ${SETS_MIN} sets of processes (--sets)`);
  return {
    suite,
    size: {
      ...size,
      scaleRecords: recordsOf(values.records) ?? size.scaleRecords,
      burstMs: integer("burst", values.burst) ?? size.burstMs,
      ...(warmUp !== undefined && { warmUp: { batches: warmUp, single: warmUp, embedded: warmUp } }),
      sets,
      ...(rounds !== undefined && { rounds, secondsMax: Number.POSITIVE_INFINITY }),
    },
    against: against && resolve(against),
    seed: integer("seed", values.seed) ?? randomInt(2 ** 31),
    only,
    loops: integer("loops", values.loops),
    rate: integer("rate", values.rate),
    minutes: integer("minutes", values.minutes) ?? SOAK_MINUTES[values.quick ? "quick" : "full"],
    memoryLimitMiB,
    pin: !values["no-pin"],
    jsonFile: values.json,
    save: values.save ?? false,
    storesDirectory: values.stores && resolve(values.stores),
    profileDirectory: values["cpu-prof"] && resolve(values["cpu-prof"]),
  };
}

function sizeOf(suite: SuiteName, builds: boolean, quick = false): RunSize {
  if (builds) return quick ? AGAINST_QUICK : AGAINST;
  if (quick) return QUICK;
  if (suite === "latency" || suite === "encryption" || suite === "journal-writes") return LATENCY;
  if (suite === "guard") return GUARD;
  if (suite === "outbox") return OUTBOX;
  return suite === "kafka" ? KAFKA : FULL;
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        against: { type: "string" },
        quick: { type: "boolean" },
        only: { type: "string" },
        records: { type: "string" },
        stores: { type: "string" },
        rate: { type: "string" },
        minutes: { type: "string" },
        "limit-mib": { type: "string" },
        rounds: { type: "string" },
        sets: { type: "string" },
        burst: { type: "string" },
        "warm-up": { type: "string" },
        loops: { type: "string" },
        "no-pin": { type: "boolean" },
        seed: { type: "string" },
        json: { type: "string" },
        save: { type: "boolean" },
        "cpu-prof": { type: "string" },
        help: { type: "boolean", short: "h" },
      },
    });
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function recordsOf(text: string | undefined): readonly number[] | undefined {
  const sizes = text?.split(",").map((part) => integer("records", part.trim()) ?? 0);
  const rising = sizes?.every((size, index) => index === 0 || size > (sizes[index - 1] ?? 0)) ?? true;
  if (!rising) throw new UsageError("--records must rise");
  return sizes;
}

function integer(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) throw new UsageError(`--${name} must be a whole number from 1 on`);
  return value;
}
