/**
 * Compares the routes and webhook paths of the proxies in one Kubernetes workload. These replicas must agree, because a
 * request can reach any of them. This module does no I/O.
 */
import type { Clock } from "../../base/clock.ts";
import { type HttpRoute, isReached, showField } from "../../config/http-routes.ts";
import type { Content, Note } from "./board.ts";
import { type Claim, type Fact, fact, type Setup, workloadOf } from "./claims.ts";
import { type Finding, seeRunbook } from "./finding.ts";

/** How long a new path may take to reach every replica: Kubernetes' default progress deadline, ms. */
const ROLLOUT_MS = 600_000;

const PATH_ADVICE =
  "A replica without the path neither checks its signatures nor drops its duplicates. Give every replica the path, " +
  `or finish the rollout. ${seeRunbook("replicas-differ")}`;

/**
 * What a replica publishes about itself in the store (its note, see `board.ts`), decoded. Another sidecar's note may
 * lack the revision and the age.
 */
interface ReplicaState {
  /** Equal for the pods of one ReplicaSet. */
  readonly revision: string | undefined;
  /** `new` if the pod started less than {@link ROLLOUT_MS} ago, and otherwise `old`. */
  readonly age: string | undefined;
  /** The namespace of each webhook path. */
  readonly paths: ReadonlyMap<string, string>;
  /** The paths that a reload added less than {@link ROLLOUT_MS} ago. */
  readonly recentlyAdded: readonly string[];
}

/**
 * Converts the state to the stored form, in which the field `unused` holds the recently added paths. Sidecars of other
 * versions read this form too.
 */
function encodeReplica({ revision = "", age = "", paths, recentlyAdded }: ReplicaState): Content {
  return { values: { revision, age, ...Object.fromEntries(paths) }, unused: [...recentlyAdded] };
}

/**
 * Reverses `encodeReplica`. Besides the webhook paths, `values` has the revision, the age and the settings of the
 * routes. The paths are recognized by their leading slash.
 */
function decodeReplica({ values, unused }: Content): ReplicaState {
  const paths = new Map(Object.entries(values).filter(([name]) => name.startsWith("/")));
  return { revision: values.revision, age: values.age, paths, recentlyAdded: unused };
}

/** This sidecar as one of its workload's replicas. */
export class Replica {
  readonly #clock: Clock;
  readonly #startedAt: number;
  /**
   * When a reload added each webhook path; -Infinity for the paths configured at startup. Undefined until `claims` has
   * first read the paths.
   */
  #addedAt: ReadonlyMap<string, number> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedAt = clock.now();
  }

  /** The settings that all replicas must share. Empty unless the sidecar is an HTTP proxy in a Kubernetes pod. */
  claims({ settings, routes, inbox, environment }: Setup): Claim[] {
    const { http_listen, http_upstream, http_namespace: namespace, deployment } = settings;
    const workload = workloadOf(environment);
    if (http_listen === "" || workload === "") return [];
    const reached = http_upstream === "" ? [] : routes.filter((route) => isReached(routes, route));
    // Of two routes with the same match, the first applies.
    const firsts = [...Map.groupBy(reached, matchOf).values()].flatMap((same) => same.slice(0, 1));
    const subject = `workload ${workload} (${deployment && `deployment ${deployment}, `}http_namespace ${namespace})`;
    const facts = firsts.flatMap(routeFacts).map((one) => ({ ...one, namespace }));
    return [{ subject, facts, replica: encodeReplica(this.#describe({ inbox, environment })) }];
  }

  #describe({ inbox, environment }: Pick<Setup, "inbox" | "environment">): ReplicaState {
    const now = this.#clock.now();
    const webhooks = inbox.sources.filter(({ webhook }) => webhook !== undefined);
    // A webhook path matches with or without a trailing slash, so the slash is removed before paths are compared.
    const paths = new Map(webhooks.map(({ source, namespace }) => [source.replace(/(?<=.)\/+$/, ""), namespace]));
    const known = this.#addedAt;
    this.#addedAt = new Map(paths.keys().map((path) => [path, known ? (known.get(path) ?? now) : -Infinity]));
    // The pods of a ReplicaSet differ only in the last part of their names.
    const revision = environment.K8S_POD_NAME?.replace(/-[^-]*$/, "") ?? "";
    return {
      revision,
      age: now - this.#startedAt < ROLLOUT_MS ? "new" : "old",
      paths,
      recentlyAdded: [...this.#addedAt].filter(([, at]) => now - at < ROLLOUT_MS).map(([path]) => path),
    };
  }
}

function matchOf({ methods, path }: HttpRoute): string {
  return `${methods.toSorted()} ${path.replaceAll(/\{\w+\}/g, "{…}")}`;
}

function routeFacts(route: HttpRoute): Fact[] {
  const { mode, methods, key, operation, preset } = route;
  const name = `the route ${matchOf(route)}`;
  // Neither `off` nor `observe` protects a request or stores a record under its key, so they count as equal.
  if (mode !== "guard") return [fact("route", `the mode of ${name}`, "off or observe")];
  const address = `key ${showField(key)}, operation ${operation || methods.toSorted().join(" or ")}`;
  return [
    fact("route", `the mode of ${name}`, mode),
    fact("address", name, `(${address}${preset === "acp" ? ", preset acp" : ""})`),
    // The preset `acp` changes record addresses, so it is part of the address above. The remaining two presets give
    // different addresses only for a request with one of Stripe's headers, so they are compared as a route setting.
    ...(preset === "acp" ? [] : [fact("route", `the preset of ${name}`, preset)]),
  ];
}

/** The webhook paths that only one of two replicas has, unless a rollout may be adding them. */
export function missingPaths({ subject, replica }: Claim, other: Note): Finding[] {
  if (replica === undefined) return [];
  const here = decodeReplica(replica);
  const there = decodeReplica(other);
  const report = ([path, namespace]: [string, string], where: (peer: string) => string): Finding => ({
    id: `${subject} ${path}`,
    code: "SETTINGS_DIFFER",
    message: `in ${subject}, the webhook ${path} is ${where(other.name)}. ${PATH_ADVICE}`,
    tenantMessage: `the webhook ${path} is ${where("another replica")}. ${PATH_ADVICE}`,
    namespace,
    isCertain: false,
  });
  // If the other replica lacks a path, report it only if both replicas have the same revision, so that a slow rollout
  // of a new path does not fail the check on the new replicas.
  const onlyHere = here.revision === there.revision ? pathsOnlyIn(here, there) : [];
  return [
    ...pathsOnlyIn(there, here).map((path) => report(path, (peer) => `missing here, but set on ${peer}`)),
    ...onlyHere.map((path) => report(path, (peer) => `set here, but missing on ${peer}`)),
  ];
}

/** The paths that `replica` has and `other` lacks, with their namespaces, unless a rollout may be adding them. */
function pathsOnlyIn(replica: ReplicaState, other: ReplicaState): [string, string][] {
  const isSuccessor = replica.age === "new" && (other.age === "old" || other.revision !== replica.revision);
  if (isSuccessor) return [];
  return [...replica.paths].filter(([path]) => !other.paths.has(path) && !replica.recentlyAdded.includes(path));
}
