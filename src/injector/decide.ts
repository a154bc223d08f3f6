/** Decides what to do with a pod. It has no side effects, so that a table of pods can test it. */
import { INJECT_LABEL, type PodOptions, PREFIX, readAnnotations, STATUS_ANNOTATION } from "./annotations.ts";
import { callerPartsOf } from "./credentials.ts";
import { guardPort } from "./guard.ts";
import { addOperation, addToList, addToMap, type PatchOperation } from "./patch.ts";
import { type Container, isForWindows, isSidecarContainer, type Pod, readPod } from "./pod.ts";
import { runsBesideSidecar, sidecarPositionOf } from "./position.ts";
import { buildSidecar, type SidecarSpec } from "./sidecar.ts";
import type { Template, Variant } from "./template.ts";
import { findDoubts } from "./warnings.ts";

/** Name of the sidecar's container. It identifies an injected pod, no matter what injected it. */
const SIDECAR = "onceward";
/** The annotation that selects the container for `kubectl logs` and `exec`. By default it would be the first one. */
const DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container";

export type PodDecision =
  | {
      readonly kind: "inject" | "mend";
      readonly patch: readonly PatchOperation[];
      readonly warnings: readonly string[];
    }
  | { readonly kind: "leave"; readonly why: string; readonly warnings: readonly string[] }
  | { readonly kind: "refuse"; readonly why: string };

/** Decides about a pod as the API server sent it. A pod that has its sidecar already is left as it is. */
export function decidePod(object: unknown, template: Template): PodDecision {
  const pod = readPod(object);
  if (pod === undefined) return { kind: "leave", why: "not a valid pod", warnings: [] };
  if (pod.metadata?.labels?.[INJECT_LABEL] === "disabled") return { kind: "leave", why: "opted out", warnings: [] };
  const presence = findPresence(pod);
  if (presence === "stripped") return restoreRestartPolicy(pod);
  if (presence === "whole") return { kind: "leave", why: "injected already", warnings: [] };
  const { options, warnings, errors } = readAnnotations(pod.metadata?.annotations ?? {});
  const sidecar = buildSidecar(template, options, pod);
  const problems = [...errors, ...findObstacles(pod, options, sidecar, template)];
  if (problems.length > 0) return startWithout(pod, problems.join("; "));
  const patch = createPatch(pod, options, sidecar, template);
  return { kind: "inject", patch, warnings: [...warnings, ...findDoubts(pod, options, sidecar, template)] };
}

/**
 * Finds out whether a pod has its sidecar. `stripped` means that another webhook, older than native sidecars, has
 * removed the field that keeps ours running. The pod would wait for ever for the sidecar to end.
 */
function findPresence({ metadata, spec }: Pod): "absent" | "whole" | "stripped" {
  if (spec.containers.some(({ name }) => name === SIDECAR)) return "whole";
  const container = spec.initContainers?.find(({ name }) => name === SIDECAR);
  if (container === undefined) return "absent";
  const isOurs = metadata?.annotations?.[STATUS_ANNOTATION] !== undefined;
  return isOurs && !isSidecarContainer(container) ? "stripped" : "whole";
}

function restoreRestartPolicy({ spec }: Pod): PodDecision {
  const index = (spec.initContainers ?? []).findIndex(({ name }) => name === SIDECAR);
  return {
    kind: "mend",
    patch: [addOperation(["spec", "initContainers", index, "restartPolicy"], "Always")],
    warnings: ["another webhook removed restartPolicy from the onceward container; it was restored"],
  };
}

/**
 * Handles a pod that cannot have its sidecar. If the pod itself asks for one it is refused, because it would only seem
 * protected. If only its namespace asks, the pod may be anything that runs there, so it starts with a warning.
 */
function startWithout({ metadata }: Pod, why: string): PodDecision {
  if (metadata?.labels?.[INJECT_LABEL] === "enabled") return { kind: "refuse", why };
  return { kind: "leave", why, warnings: [`this pod starts without its sidecar: ${why}`] };
}

/** Finds reasons why a pod cannot have its sidecar. */
function findObstacles(pod: Pod, options: PodOptions, { container }: SidecarSpec, template: Template): string[] {
  const { spec } = pod;
  const found: string[] = [];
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
  for (const annotation of ["data-volume", "config-volume"] as const) {
    const volume = options[annotation];
    if (volume === undefined || spec.volumes?.some(({ name }) => name === volume)) continue;
    found.push(`${PREFIX}${annotation} names ${volume}, and the pod has no such volume`);
  }
  return found;
}

function createPatch(pod: Pod, options: PodOptions, sidecar: SidecarSpec, template: Template): PatchOperation[] {
  const { metadata, spec } = pod;
  const inits = spec.initContainers ?? [];
  const position = sidecarPositionOf(pod, options, sidecar.isNative);
  const status = JSON.stringify({ version: template.version, template: template.hash, native: sidecar.isNative });
  const annotations: Record<string, string> = { [STATUS_ANNOTATION]: status };
  const first = spec.containers[0]?.name;
  const hasDefault = metadata?.annotations?.[DEFAULT_CONTAINER] !== undefined;
  if (!sidecar.isNative && !hasDefault && first !== undefined) annotations[DEFAULT_CONTAINER] = first;
  return [
    ...(metadata === null || metadata === undefined ? [addOperation(["metadata"], {})] : []),
    ...addToMap(["metadata", "labels"], metadata?.labels, template.podLabels),
    ...addToMap(["metadata", "annotations"], metadata?.annotations, annotations),
    ...addToList(["spec", "volumes"], spec.volumes, sidecar.volumes, "end"),
    ...addToList(["spec", "imagePullSecrets"], spec.imagePullSecrets, template.imagePullSecrets, "end"),
    ...spec.containers.flatMap((one, index) => addAccess(["spec", "containers", index], one, sidecar.variant)),
    ...inits.flatMap((one, index) =>
      runsBesideSidecar(one, index, position) ? addAccess(["spec", "initContainers", index], one, sidecar.variant) : [],
    ),
    ...guardPort(pod, options, template.guardPort),
    // This comes last, because it changes the indexes of the containers.
    addContainer(inits, position, sidecar),
  ];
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
