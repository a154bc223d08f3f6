/** Finds possible problems of a pod that gets its sidecar. The pod's creator sees them as warnings. */
import { INJECT_LABEL, type PodOptions } from "./annotations.ts";
import { hasOwnAddress } from "./credentials.ts";
import { findMissingPause, guardedPortOf } from "./guard.ts";
import type { Pod } from "./pod.ts";
import { isMeshSetup, runsBesideSidecar, sidecarPositionOf } from "./position.ts";
import { findLostGuarantee } from "./resources.ts";
import type { SidecarSpec } from "./sidecar.ts";
import type { Template } from "./template.ts";

export function findDoubts(
  pod: Pod,
  options: PodOptions,
  sidecar: SidecarSpec,
  { acknowledgedPerPod, guardPort }: Template,
): string[] {
  const found: string[] = [];
  const label = pod.metadata?.labels?.[INJECT_LABEL] ?? "enabled";
  if (label !== "enabled") {
    found.push(`the label ${INJECT_LABEL} is "${label}", so the namespace's label applies: write enabled or disabled`);
  }
  if (sidecar.isEmbedded && !acknowledgedPerPod) {
    found.push(
      "onceward stores its records in this pod: they are lost with the pod, and other replicas do not see them",
    );
  }
  return [
    ...found,
    ...findSharedPorts(pod, sidecar, guardedPortOf(pod, options) === undefined ? [] : [guardPort]),
    ...findMissingPause(pod, options),
    ...findTooEarlyContainers(pod, options, sidecar),
    ...findUnwritableVolume(pod, options, sidecar),
    ...findLostGuarantee(pod, sidecar.container),
  ];
}

/** Finds containers that listen where the sidecar does: at its declared ports, its APIs' ports and `others`. */
function findSharedPorts({ spec }: Pod, { container }: SidecarSpec, others: readonly number[]): string[] {
  // A listener on loopback declares no port, but the containers of a pod share that interface too.
  const apis = container.env
    .filter(({ name }) => name === "ONCEWARD_LISTEN" || name === "ONCEWARD_WEB_LISTEN")
    .map(({ value }) => Number(/:(\d+)$/.exec(String(value))?.[1]));
  const ours = new Set([...container.ports.map(({ containerPort }) => containerPort), ...apis, ...others]);
  return [...spec.containers, ...(spec.initContainers ?? [])].flatMap(({ name, ports }) => {
    const tcp = ports?.filter(({ protocol }) => (protocol ?? "TCP") === "TCP");
    const taken = tcp?.find(({ containerPort }) => ours.has(containerPort))?.containerPort;
    return taken === undefined ? [] : [`container ${name} declares port ${taken}, where onceward listens too`];
  });
}

/**
 * Finds init containers that end before the sidecar starts. A container with its own address for onceward calls another
 * one, and is fine.
 */
function findTooEarlyContainers(pod: Pod, options: PodOptions, { isNative }: SidecarSpec): string[] {
  const position = sidecarPositionOf(pod, options, isNative);
  const names = (pod.spec.initContainers ?? [])
    .filter((one, index) => !runsBesideSidecar(one, index, position))
    .filter((one) => !hasOwnAddress(one) && !isMeshSetup(one))
    .map(({ name }) => name);
  if (names.length === 0) return [];
  return [`the init containers of this pod end before onceward starts and cannot call it: ${names.join(", ")}`];
}

/**
 * Finds a volume that the sidecar may be unable to write. A new volume claim belongs to root unless the pod sets a
 * group.
 */
function findUnwritableVolume({ spec }: Pod, options: PodOptions, { container, isEmbedded }: SidecarSpec): string[] {
  const volume = spec.volumes?.find(({ name }) => name === options["data-volume"]);
  const isClaim = volume !== undefined && ("persistentVolumeClaim" in volume || "ephemeral" in volume);
  const user = container.securityContext?.runAsUser;
  // If no user is set, the platform assigns a user and a group to the pod.
  if (!isEmbedded || !isClaim || user === undefined || typeof spec.securityContext?.fsGroup === "number") return [];
  return [
    `onceward runs as user ${user} and may not be able to write to volume ${volume.name}: ` +
      "set the pod's securityContext.fsGroup",
  ];
}
