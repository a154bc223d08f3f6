/** Decides what to do with a pod. It has no side effects, so that a table of pods can test it. */
import { hash } from "node:crypto";
import * as z from "zod";
import { truncateUtf8 } from "../base/text.ts";
import {
  INJECT_LABEL,
  mayProtect,
  type PodOptions,
  PREFIX,
  readAnnotations,
  requestsIn,
  STATUS_ANNOTATION,
  WARNINGS_ANNOTATION,
} from "./annotations.ts";
import { findMissingChoices } from "./choices.ts";
import { callerPartsOf, findShadowedSecrets } from "./credentials.ts";
import { findWaysPastGuard, guardPort } from "./guard.ts";
import { findUnmetRequests } from "./own-sidecar.ts";
import { addOperation, addToList, addToMap, type PatchOperation } from "./patch.ts";
import { asksForSidecar, type Container, isForWindows, isSidecarContainer, type Pod, readPod } from "./pod.ts";
import { runsBesideSidecar, sidecarPositionOf } from "./position.ts";
import { findResourceConflicts } from "./resources.ts";
import { buildSidecar, findStoreProblems, type SidecarSpec } from "./sidecar.ts";
import type { Template, Variant } from "./template.ts";
import { findDoubts } from "./warnings.ts";

/** Name of the sidecar's container. It identifies an injected pod, no matter what injected it. */
const SIDECAR = "onceward";
/** The annotation that selects the container for `kubectl logs` and `exec`. By default it would be the first one. */
const DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container";
/** Longest text in the warnings annotation, in bytes. All annotations of a pod share 256 KiB. */
const WARNINGS_BYTES_MAX = 4096;

/** The status annotation. Released injectors and the policy write no `annotations`. */
const statusSchema = z.looseObject({ template: z.string().optional(), annotations: z.string().optional() });

export type PodDecision =
  | {
      readonly kind: "inject" | "mend";
      readonly patch: readonly PatchOperation[];
      readonly warnings: readonly string[];
    }
  | {
      readonly kind: "leave";
      readonly why: string;
      /** Records the warnings in an annotation. */
      readonly patch?: readonly PatchOperation[];
      readonly warnings: readonly string[];
    }
  | { readonly kind: "refuse"; readonly why: string };

/** Decides about a pod as the API server sent it. A pod that asks gets what it asked for, or is rejected. */
export function decidePod(object: unknown, template: Template): PodDecision {
  const pod = readPod(object);
  if (pod === undefined) return { kind: "leave", why: "not a valid pod", warnings: [] };
  if (pod.metadata?.labels?.[INJECT_LABEL] === "disabled") return { kind: "leave", why: "opted out", warnings: [] };
  const { options, warnings, errors } = readAnnotations(pod.metadata?.annotations ?? {});
  const sidecar = buildSidecar(template, options, pod);
  const containers = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])];
  const present = containers.find(({ name }) => name === SIDECAR);
  if (present !== undefined) return decideWithSidecar(pod, present, sidecar.variant, template);
  const obstacles = findObstacles(pod, options, sidecar, template);
  // An invalid annotation would otherwise be reported a second time, as missing.
  const bypasses = errors.length > 0 ? [] : findWaysPastGuard(pod, options, sidecar.container, template.guardPort);
  const unchosen = errors.length > 0 ? [] : findMissingChoices(sidecar.container);
  const problems = [...errors, ...obstacles, ...bypasses, ...unchosen];
  if (problems.length > 0) return startWithout(pod, problems.join("; "));
  const all = [...warnings, ...findDoubts(pod, options, sidecar, template)];
  const patch = [...markPod(pod, sidecar, template, all), ...createPatch(pod, options, sidecar, template)];
  return { kind: "inject", patch, warnings: all };
}

/** Handles a pod that has a container named like the sidecar: a reinvocation, a copy of a pod, or the pod's own. */
function decideWithSidecar(pod: Pod, present: Container, variant: Variant, template: Template): PodDecision {
  const status = readStatus(pod);
  const inits = pod.spec.initContainers ?? [];
  const index = inits.findIndex(({ name }) => name === SIDECAR);
  const exits = inits.some((one) => one.name === SIDECAR && !isSidecarContainer(one));
  if (status === undefined && exits) {
    return startWithout(pod, `the init container ${SIDECAR} is not a sidecar: rename it, or set restartPolicy: Always`);
  }
  if (status === undefined) return decideWithOwnSidecar(pod, present);
  if (status.annotations !== undefined && status.annotations !== hashRequests(pod)) {
    const why = `the ${PREFIX} annotations changed after the sidecar was injected`;
    return { kind: "refuse", why: `${why}: set them in the original manifest, and create the pod from that` };
  }
  const patch = [
    // A webhook that is older than native sidecars drops this field, and the pod would wait forever.
    ...(exits ? [addOperation(["spec", "initContainers", index, "restartPolicy"], "Always")] : []),
    // A later webhook may have added containers. Another template's sidecar may have another address.
    ...(status.template === template.hash ? connectContainers(pod, index < 0 ? inits.length : index, variant) : []),
  ];
  if (patch.length === 0) return { kind: "leave", why: "injected already", warnings: [] };
  if (!exits) return { kind: "mend", patch, warnings: [] };
  const warning = "another webhook removed restartPolicy from the onceward container; it was restored";
  const earlier = pod.metadata?.annotations?.[WARNINGS_ANNOTATION]?.split("\n") ?? [];
  return { kind: "mend", patch: [...patch, ...annotate(pod, {}, [...earlier, warning])], warnings: [warning] };
}

/** Rejects the pod only if it asks for protection that its own container does not give. */
function decideWithOwnSidecar(pod: Pod, own: Container): PodDecision {
  const { protecting, ignored } = findUnmetRequests(pod, own);
  const explain = (names: string[]) =>
    `${names.join(", ")} cannot configure the pod's own ${SIDECAR} container: remove the annotations or the container`;
  if (protecting.length > 0) return { kind: "refuse", why: explain(protecting) };
  if (ignored.length === 0) return { kind: "leave", why: "injected already", warnings: [] };
  const warnings = [explain(ignored)];
  return { kind: "leave", why: "injected already", patch: annotate(pod, {}, warnings), warnings };
}

function readStatus({ metadata }: Pod): z.infer<typeof statusSchema> | undefined {
  try {
    return statusSchema.parse(JSON.parse(metadata?.annotations?.[STATUS_ANNOTATION] ?? ""));
  } catch {
    return undefined;
  }
}

/** Covers only protection, so that a pod whose other annotations were edited can still be copied or restored. */
function hashRequests({ metadata }: Pod): string {
  const requests = requestsIn(metadata?.annotations ?? {}).filter(([name]) => mayProtect(name.slice(PREFIX.length)));
  return hash("sha256", JSON.stringify(requests.sort())).slice(0, 16);
}

/**
 * Handles a pod that cannot have its sidecar. If the pod itself asks for one it is rejected, because it would only seem
 * protected. If only its namespace asks, the pod may be anything that runs there, so it starts with a warning.
 */
function startWithout(pod: Pod, why: string): PodDecision {
  if (asksForSidecar(pod)) return { kind: "refuse", why };
  const warnings = [`this pod starts without its sidecar: ${why}`];
  return { kind: "leave", why, patch: annotate(pod, {}, warnings), warnings };
}

/** Adds annotations, and one with the warnings. That replaces any warnings that were copied from another pod. */
function annotate({ metadata }: Pod, entries: Record<string, string>, warnings: readonly string[]): PatchOperation[] {
  const text = truncateUtf8([...new Set(warnings)].join("\n"), WARNINGS_BYTES_MAX);
  const isNeeded = text !== "" || metadata?.annotations?.[WARNINGS_ANNOTATION] !== undefined;
  const all = isNeeded ? { ...entries, [WARNINGS_ANNOTATION]: text } : entries;
  return [
    ...(metadata === null || metadata === undefined ? [addOperation(["metadata"], {})] : []),
    ...addToMap(["metadata", "annotations"], metadata?.annotations, all),
  ];
}

/** Finds reasons why a pod cannot have its sidecar. */
function findObstacles(pod: Pod, options: PodOptions, sidecar: SidecarSpec, template: Template): string[] {
  const { spec } = pod;
  const { container } = sidecar;
  const found = [
    ...findResourceConflicts(options),
    ...findStoreProblems(options, container),
    ...findShadowedSecrets(pod, options),
  ];
  if (isForWindows(pod)) found.push("onceward runs on Linux only");
  if (spec.hostNetwork === true && (options.transport ?? template.transport) !== "uds") {
    found.push(
      "a pod with hostNetwork shares the node's loopback, where sidecar ports would conflict: " +
        `add the annotation ${PREFIX}transport: uds`,
    );
  }
  if (options["client-ca-secret"] && !container.env.some(({ name }) => name === "ONCEWARD_TLS_CERTIFICATE")) {
    found.push(`${PREFIX}client-ca-secret needs TLS: add the annotation ${PREFIX}tls-secret`);
  }
  if (options["encryption-key-id"] && !container.env.some(({ name }) => name === "ONCEWARD_ENCRYPTION_KEYS")) {
    found.push(`${PREFIX}encryption-key-id needs the key file: add the annotation ${PREFIX}encryption-secret`);
  }
  for (const annotation of ["data-volume", "config-volume"] as const) {
    const volume = options[annotation];
    if (volume === undefined || spec.volumes?.some(({ name }) => name === volume)) continue;
    found.push(`${PREFIX}${annotation} names ${volume}, and the pod has no such volume`);
  }
  const known = [...(spec.volumes ?? []), ...sidecar.volumes].map(({ name }) => name);
  for (const { name } of container.volumeMounts ?? []) {
    if (known.includes(name) || name === options["data-volume"] || name === options["config-volume"]) continue;
    found.push(`the chart's values mount the volume ${name} into the sidecar: add that volume to the pod`);
  }
  return found;
}

/** Records in the pod's labels and annotations what was injected. */
function markPod(pod: Pod, { isNative }: SidecarSpec, template: Template, warnings: readonly string[]) {
  const { metadata, spec } = pod;
  const status = {
    version: template.version,
    template: template.hash,
    native: isNative,
    annotations: hashRequests(pod),
  };
  const annotations: Record<string, string> = { [STATUS_ANNOTATION]: JSON.stringify(status) };
  const first = spec.containers[0]?.name;
  const hasDefault = metadata?.annotations?.[DEFAULT_CONTAINER] !== undefined;
  if (!isNative && !hasDefault && first !== undefined) annotations[DEFAULT_CONTAINER] = first;
  return [
    ...annotate(pod, annotations, warnings),
    ...addToMap(["metadata", "labels"], metadata?.labels, template.podLabels),
  ];
}

function createPatch(pod: Pod, options: PodOptions, sidecar: SidecarSpec, template: Template): PatchOperation[] {
  const { spec } = pod;
  const position = sidecarPositionOf(pod, options, sidecar.isNative);
  return [
    ...addToList(["spec", "volumes"], spec.volumes, sidecar.volumes, "end"),
    ...addToList(["spec", "imagePullSecrets"], spec.imagePullSecrets, template.imagePullSecrets, "end"),
    ...connectContainers(pod, position, sidecar.variant),
    ...guardPort(pod, options, template.guardPort),
    // This comes last, because it changes the indexes of the containers.
    addContainer(spec.initContainers ?? [], position, sidecar),
  ];
}

/** Gives access to every container that runs alongside a sidecar at `position` among the init containers. */
function connectContainers({ spec }: Pod, position: number, variant: Variant): PatchOperation[] {
  return (["containers", "initContainers"] as const).flatMap((list) =>
    (spec[list] ?? []).flatMap((one, index) => {
      const isAlongside = list === "containers" || runsBesideSidecar(one, index, position);
      return isAlongside && one.name !== SIDECAR ? addAccess(["spec", list, index], one, variant) : [];
    }),
  );
}

/** Adds what a container needs to call the sidecar. */
function addAccess(steps: readonly (string | number)[], container: Container, variant: Variant): PatchOperation[] {
  const { env, mounts } = callerPartsOf(container, variant);
  return [
    // These variables come first, so that the container's own ones may refer to them.
    ...addToList([...steps, "env"], container.env, env, "head"),
    ...addToList([...steps, "volumeMounts"], container.volumeMounts, mounts, "end"),
  ];
}

function addContainer(
  inits: readonly Container[],
  position: number,
  { container, isNative }: SidecarSpec,
): PatchOperation {
  if (!isNative) return addOperation(["spec", "containers", 0], container);
  if (inits.length === 0) return addOperation(["spec", "initContainers"], [container]);
  return addOperation(["spec", "initContainers", position], container);
}
