import { type Batches, type GuardCalls, itemsOf, kindOf } from "../load/protocol.ts";

/** One path that is measured beside the others. It has its own server process, so that no other warms that up. */
export type Variant = {
  readonly name: string;
  /** Variants with the same value share one server, as new keys and duplicates do in production. */
  readonly shared?: string;
  /** A packaged sidecar to run instead of the sources. */
  readonly program?: string;
  /** Further settings of its sidecar. */
  readonly env?: Readonly<Record<string, string>>;
  /** The size of the client's results, if it is not the default. */
  readonly resultBytes?: number;
  /** The Redis database of that sidecar, by default 0. Builds with different store formats cannot share one. */
  readonly database?: number;
  /** The store behind the client or the guard, by default Redis. */
  readonly store?: Store;
  /** True if its Redis syncs every write to disk. Otherwise Redis has no persistence. */
  readonly isSynced?: boolean;
  /** True if each gRPC Begin has the next sequence number of a stream. */
  readonly isOrdered?: boolean;
} & Served;

const STORES = ["embedded", "postgres", "redis"] as const;
export type Store = (typeof STORES)[number];

type Served =
  /** A sidecar on that store, called through gRPC. */
  | { readonly serves: Store; readonly calls: GuardCalls | Batches }
  /** A sidecar that is called through the TypeScript client. */
  | { readonly serves: "library"; readonly calls: GuardCalls }
  /** An HTTP service: behind the guard, behind a plain proxy, alone, or with node-idempotency inside. */
  | { readonly serves: "guard" | "proxy" | "service" | "service-idempotency"; readonly calls: GuardCalls };

function withReplays(name: string, serves: Served["serves"], store: Store = "redis"): readonly Variant[] {
  return [
    { name, shared: name, serves, store, calls: "pairs" },
    { name: `${name}-replay`, shared: name, serves, store, calls: "replays" },
  ];
}

const VARIANTS: readonly Variant[] = [
  { name: "embedded", serves: "embedded", calls: "pairs" },
  { name: "embedded-batch", serves: "embedded", calls: "pairs-100" },
  { name: "redis", serves: "redis", calls: "pairs" },
  { name: "redis-batch", serves: "redis", calls: "pairs-100" },
  { name: "redis-ordered", serves: "redis", calls: "pairs", isOrdered: true },
  { name: "redis-ordered-batch", serves: "redis", calls: "pairs-100", isOrdered: true },
  { name: "postgres", serves: "postgres", calls: "pairs" },
  ...withReplays("client", "library"),
  { name: "synced-client", serves: "library", calls: "pairs", isSynced: true },
  ...withReplays("embedded-client", "library", "embedded"),
  ...withReplays("postgres-client", "library", "postgres"),
  ...withReplays("guard", "guard"),
  ...withReplays("embedded-guard", "guard", "embedded"),
  ...withReplays("postgres-guard", "guard", "postgres"),
  { name: "proxy", serves: "proxy", calls: "pairs" },
  { name: "service", serves: "service", calls: "pairs" },
  ...withReplays("service-idempotency", "service-idempotency"),
];

/** The named variants, in that order. */
export function variantsNamed(names: readonly string[]): readonly Variant[] {
  return names.flatMap((name) => VARIANTS.filter((variant) => variant.name === name));
}

/** Undefined if the variant stores nothing. */
export function storeOf({ serves, store = "redis" }: Variant): Store | undefined {
  if (serves === "proxy" || serves === "service") return undefined;
  return STORES.find((name) => name === serves) ?? store;
}

/** The variants that `--against` can compare. */
export const SIDECAR_VARIANT_NAMES: readonly string[] = VARIANTS.filter(
  (variant) =>
    storeOf(variant) === "embedded" ||
    (storeOf(variant) === "redis" && variant.serves !== "service-idempotency" && !variant.isSynced),
).map(({ name }) => name);

/** The variants that it compares by default. */
export const BUILD_VARIANT_NAMES: readonly string[] = ["embedded", "embedded-batch", "redis", "redis-batch"];

/** True if each operation is two calls, a Begin and its Complete. */
export function makesPairs({ calls }: Variant): boolean {
  return kindOf(calls) === "pairs";
}

/** True if each call has one item. */
export function isSingle({ calls }: Variant): boolean {
  return itemsOf(calls) === 1;
}
