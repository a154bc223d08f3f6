/** Finds the position of the sidecar among the init containers of a pod, and which of these run beside it. */
import type { PodOptions } from "./annotations.ts";
import { type Container, isSidecarContainer, type Pod } from "./pod.ts";

/** Istio's and Linkerd's containers. The admission policy in charts/onceward has the same names. */
const MESH_PROXIES = ["istio-proxy", "linkerd-proxy"];
const MESH_SETUP = ["istio-init", "istio-validation", "enable-core-dump", "linkerd-init", "linkerd-network-validator"];

/** Number of init containers that start before the sidecar: all of them if it is an ordinary container. */
export function sidecarPositionOf({ spec }: Pod, { position }: PodOptions, isNative: boolean): number {
  const inits = spec.initContainers ?? [];
  if (!isNative || position === "last") return inits.length;
  if (position === "first") return 0;
  // The sidecar starts after a mesh's proxy, through which it reaches its store, and before the user's containers that
  // run to their end, so that they can call it.
  const withMesh = countLeading(inits, (one) => isSidecarContainer(one) || isMeshSetup(one));
  const hasProxy = inits.slice(0, withMesh).some(({ name }) => MESH_PROXIES.includes(name));
  return hasProxy ? withMesh : countLeading(inits, isSidecarContainer);
}

export function isMeshSetup({ name }: Container): boolean {
  return MESH_SETUP.includes(name);
}

function countLeading(inits: readonly Container[], matches: (container: Container) => boolean): number {
  const firstOther = inits.findIndex((one) => !matches(one));
  return firstOther === -1 ? inits.length : firstOther;
}

/** True if an init container runs while a sidecar at `position` does. Otherwise it has ended before. */
export function runsBesideSidecar(container: Container, index: number, position: number): boolean {
  return index >= position || isSidecarContainer(container);
}
