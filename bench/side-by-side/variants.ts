import { type Batches, type Calls, type GuardCalls, itemsOf, kindOf, type Peer } from "../load/protocol.ts";

/**
 * One thing that is measured beside the others. Each has a server process of its own, so that none warms another up;
 * but new keys, duplicates and a mix of one thing share one (`shared`), as they do in production.
 */
export type Variant = {
  readonly name: string;
  readonly title: string;
  readonly shared?: string;
  /** A packaged sidecar that answers, instead of the sources. */
  readonly program?: string;
  /** The Redis database of that sidecar, by default 0. Builds with different store formats cannot share one. */
  readonly database?: number;
} & Served;

type Served =
  | { readonly serves: "echo" | "embedded" | "redis" | "redis-3"; readonly calls: Calls }
  /** A sidecar on Redis, called on one stream or through our TypeScript client. */
  | { readonly serves: "session" | "library"; readonly calls: GuardCalls }
  /** An HTTP service: behind the guard on Redis, behind a plain proxy, alone, or with node-idempotency inside. */
  | { readonly serves: "guard" | "proxy" | "service" | "service-idempotency"; readonly calls: GuardCalls }
  /** Without a sidecar, straight from the load process: the only server is Redis. */
  | { readonly serves: "script" | Peer; readonly calls: GuardCalls }
  | { readonly serves: "packed"; readonly keys: 10 | 100; readonly calls: "begins-100" }
  | { readonly serves: "store"; readonly calls: "pairs" };

/** What everything is compared with, and what is compared with it to see how far two copies of one thing lie apart. */
export const ECHO = "echo";
export const ECHO_COPY = "echo-copy";
/** What the work of Redis is compared with. */
export const SCRIPT = "script";
/** What is compared with it: called the same way, since a Redis that is called seldom takes longer for each call. */
export const STORE = "redis-store";
/** Begin alone: one, a hundred, and what a hundred are compared with, in commands of ten and in one. */
export const BEGIN = "redis-begin";
export const BEGIN_BATCH = "redis-begin-batch";
export const SCRIPT_TENS = "script-batch-10";
export const SCRIPT_HUNDRED = "script-batch";
/** A duplicate through our client, and through those of others. */
export const LIBRARY_REPLAY = "client-replay";
export const POWERTOOLS_REPLAY = "powertools-replay";
export const NODE_IDEMPOTENCY_REPLAY = "node-idempotency-replay";

const KINDS = { pairs: "", replays: "-replay", mix: "-mix" } as const;
const IN_WORDS = { pairs: "new keys", replays: "duplicates", mix: "5 % duplicates" } as const;

/** New keys, duplicates and a mix of one thing. */
function each(name: string, serves: Exclude<Served["serves"], "packed" | "store">, title: string, items?: 10 | 100) {
  return (["pairs", "replays", "mix"] as const).map((kind) => {
    const calls: GuardCalls | Batches = items === undefined ? kind : `${kind}-${items}`;
    const about = { name: `${name}${KINDS[kind]}`, title: `${title}: ${IN_WORDS[kind]}`, shared: name };
    // The calls are those of all members that `serves` may name, which TypeScript does not see through the spread.
    return { ...about, serves, calls } as Variant;
  });
}

/** A hundred keys, so many a command. */
function packed(name: string, keys: 10 | 100): Variant {
  const title = `bare script for ${keys} keys, pre-encoded: Begin`;
  return { name, title, serves: "packed", keys, calls: "begins-100" };
}

const VARIANTS: readonly Variant[] = [
  { name: ECHO, title: "empty gRPC echo", serves: "echo", calls: "echoes" },
  { name: ECHO_COPY, title: "second copy of the echo (A/A)", serves: "echo", calls: "echoes" },
  ...each(SCRIPT, "script", "bare scripts on Redis"),
  packed(SCRIPT_TENS, 10),
  packed(SCRIPT_HUNDRED, 100),
  { name: STORE, title: "onceward's Redis store, no sidecar", serves: "store", calls: "pairs" },
  ...each("embedded", "embedded", "onceward, embedded"),
  ...each("embedded-batch", "embedded", "onceward, embedded, batches of 100", 100),
  ...each("redis", "redis", "onceward, Redis"),
  { name: BEGIN, title: "onceward, Redis: Begin alone", serves: "redis", calls: "begins" },
  { name: BEGIN_BATCH, title: "onceward, Redis: BeginBatch(100) alone", serves: "redis", calls: "begins-100" },
  ...each("redis-batch-10", "redis", "onceward, Redis, batches of 10", 10),
  ...each("redis-batch", "redis", "onceward, Redis, batches of 100", 100),
  ...each("redis-session", "session", "onceward, Redis, one Session stream"),
  ...each("redis-3", "redis-3", "onceward, three shards"),
  ...each("redis-3-batch", "redis-3", "onceward, three shards, batches of 100", 100),
  ...each("client", "library", "onceward, Redis, TypeScript client"),
  ...each("guard", "guard", "onceward, Redis, HTTP guard"),
  { name: "proxy", title: "plain Node proxy", serves: "proxy", calls: "pairs" },
  { name: "service", title: "the HTTP service alone", serves: "service", calls: "pairs" },
  ...each("service-idempotency", "service-idempotency", "node-idempotency in the HTTP service"),
  ...each("powertools", "powertools", "AWS Powertools in process"),
  ...each("node-idempotency", "node-idempotency", "node-idempotency in process"),
];

export const VARIANT_NAMES: readonly string[] = VARIANTS.map(({ name }) => name);

/** The variants that a minute is enough for: what the budgets compare, and one of each store. */
export const QUICK_NAMES: readonly string[] = [
  ECHO,
  ECHO_COPY,
  SCRIPT,
  SCRIPT_TENS,
  STORE,
  "embedded",
  "redis",
  BEGIN,
  BEGIN_BATCH,
  LIBRARY_REPLAY,
  POWERTOOLS_REPLAY,
  NODE_IDEMPOTENCY_REPLAY,
];

/** The named variants, or all, and always the echo: without it there is no ratio. */
export function chooseVariants(names: readonly string[] | undefined): readonly Variant[] {
  return VARIANTS.filter(({ name }) => names === undefined || name === ECHO || names.includes(name));
}

/** Exactly the named variants, in that order. */
export function variantsNamed(names: readonly string[]): readonly Variant[] {
  return names.flatMap((name) => VARIANTS.filter((variant) => variant.name === name));
}

/** The variants that compare two builds by default: pairs in batches and singly, on either store. */
export const BUILD_VARIANT_NAMES: readonly string[] = ["redis-batch", "redis", "embedded-batch", "embedded"];

const SERVED_BY_SIDECAR: readonly Served["serves"][] = ["embedded", "redis", "redis-3", "session", "library", "guard"];

/** Those of them that any build of the sidecar serves as it is. */
export function buildVariants(names: readonly string[] = BUILD_VARIANT_NAMES): readonly Variant[] {
  return VARIANTS.filter(({ name, serves }) => names.includes(name) && SERVED_BY_SIDECAR.includes(serves));
}

/** Whether two calls of the variant make a pair. */
export function makesPairs({ calls }: Variant): boolean {
  return kindOf(calls) === "pairs" || calls === "echoes";
}

/** Whether a call of the variant carries one item only. */
export function isSingle({ calls }: Variant): boolean {
  return itemsOf(calls) === 1;
}
