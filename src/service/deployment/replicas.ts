/** What the proxies of one Kubernetes workload must agree on, because any of them can get a request. It does no I/O. */
import { type HttpRoute, showField } from "../../config/http-routes.ts";
import type { Note } from "./board.ts";
import { type Claim, type Fact, fact, isReached, type Setup, workloadOf } from "./claims.ts";
import { type Finding, seeRunbook } from "./finding.ts";

const PATH_ADVICE =
  "A replica without the path neither checks its signatures nor drops its duplicates. Give every replica the path, " +
  `or finish the rollout. ${seeRunbook("replicas-differ")}`;

/** Empty unless the sidecar is a proxy in a pod. */
export function replicaClaims({ settings, routes, inbox, environment }: Setup): Claim[] {
  const { http_listen, http_upstream, http_namespace: namespace, deployment } = settings;
  const workload = workloadOf(environment);
  if (http_listen === "" || workload === "") return [];
  const reached = http_upstream === "" ? [] : routes.filter((route) => isReached(routes, route));
  // Of two routes with the same match, the first applies.
  const firsts = [...Map.groupBy(reached, matchOf).values()].flatMap((same) => same.slice(0, 1));
  const paths = inbox.sources.flatMap(({ webhook, source, namespace }) => (webhook ? [[source, namespace]] : []));
  // The pods of a ReplicaSet differ only in the last part of their names.
  const revision = environment.K8S_POD_NAME?.replace(/-[^-]*$/, "") ?? "";
  return [
    {
      subject: `workload ${workload} (${deployment && `deployment ${deployment}, `}http_namespace ${namespace})`,
      facts: firsts.flatMap(routeFacts).map((one) => ({ ...one, namespace })),
      replica: { revision, ...Object.fromEntries(paths.sort()) },
    },
  ];
}

function matchOf({ methods, path }: HttpRoute): string {
  return `${methods.toSorted()} ${path}`;
}

/** `off` and `observe` protect equally little, and such a route stores no record under its key. */
function routeFacts(route: HttpRoute): Fact[] {
  const { mode, methods, key, operation, preset } = route;
  const name = `the route ${matchOf(route)}`;
  const modeFact = fact("mode", `the mode of ${name}`, mode === "guard" ? mode : "off or observe");
  const address = `key ${showField(key)}, operation ${operation || methods.toSorted().join(" or ")}, preset ${preset}`;
  return mode === "guard" ? [modeFact, fact("address", name, `(${address})`)] : [modeFact];
}

/**
 * The webhook paths that only one of two replicas has. Between two revisions, only the replica that lacks a path
 * reports it, so the new pods of a rollout that adds a path pass the check.
 */
export function missingPaths({ subject, replica }: Claim, other: Note): Finding[] {
  if (replica === undefined) return [];
  const onlyIn = (values: Note["values"], lacking: Note["values"]) =>
    Object.entries(values).filter(([name]) => name.startsWith("/") && !Object.hasOwn(lacking, name));
  const mayBeRollout = replica.revision !== other.values.revision;
  const report = ([path, namespace]: [string, string], where: (peer: string) => string): Finding => ({
    id: `${subject} ${path}`,
    code: "SETTINGS_DIFFER",
    message: `in ${subject}, the webhook ${path} is ${where(other.name)}. ${PATH_ADVICE}`,
    tenantMessage: `the webhook ${path} is ${where("another replica")}. ${PATH_ADVICE}`,
    namespace,
    isCertain: false,
    mayBeRollout,
  });
  const onlyHere = mayBeRollout ? [] : onlyIn(replica, other.values);
  return [
    ...onlyIn(other.values, replica).map((path) => report(path, (peer) => `missing here, but set on ${peer}`)),
    ...onlyHere.map((path) => report(path, (peer) => `set here, but missing on ${peer}`)),
  ];
}
