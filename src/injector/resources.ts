/** The sidecar's CPU, memory and heap in one pod. */
import { HEAP_MIB_MIN, type PodOptions, PREFIX } from "./annotations.ts";
import type { Container, Pod } from "./pod.ts";
import type { SidecarContainer } from "./template.ts";

type Resources = SidecarContainer["resources"];

const KINDS = ["cpu", "memory"] as const;
const MIB = 1024 ** 2;
/** The heap's share of the memory limit, as in the chart's defaults: 320 of 512 MiB. */
export const HEAP_SHARE = 5 / 8;
/** The chart spells the limit this way if the user set neither it nor the heap. Kubernetes stores it as 512Mi. */
const UNSET_LIMIT = "512.0Mi";
const HEAP_FLAG = / ?--max-old-space-size=(\d+)/;

/** Converts a Kubernetes quantity to a number; NaN if it is absent or invalid. */
function amountOf(quantity: string | undefined): number {
  const [, number, unit, binary] = /^(.*?\d\.?)(?:([numkKMGTPE])(i?))?$/.exec(quantity ?? "") ?? [];
  const power = unit === undefined ? 0 : "num KMGTPE".indexOf(unit.replace("k", "K")) - 3;
  const scale = (binary ? 1024 : 1000) ** Math.abs(power);
  return power < 0 ? Number(number) / scale : Number(number) * scale;
}

function hasPodResources({ spec }: Pod): boolean {
  return Object.keys({ ...spec.resources?.requests, ...spec.resources?.limits }).length > 0;
}

/**
 * Applies the pod's annotations to the chart's defaults. A default that contradicts an annotation yields to it. A pod
 * with pod-level resources gets no defaults, because Kubernetes rejects containers that exceed the pod's amounts.
 */
export function resourcesFor(defaults: Resources, options: PodOptions, pod: Pod): Resources {
  const base: Resources = hasPodResources(pod) ? {} : defaults;
  const requests = { ...base.requests };
  const limits = { ...base.limits };
  for (const kind of KINDS) {
    const request = options[`${kind}-request`];
    const limit = options[`${kind}-limit`];
    if (request !== undefined) requests[kind] = request;
    if (limit !== undefined) limits[kind] = limit;
    const annotated = limit ?? request;
    if (annotated !== undefined && amountOf(requests[kind]) > amountOf(limits[kind])) {
      requests[kind] = limits[kind] = annotated;
    }
  }
  // From 256 MiB on, a request was enough for the Guaranteed class under the default limit of earlier charts.
  const request = options["memory-request"];
  const hasDefaultLimit = options["memory-limit"] === undefined && limits.memory === UNSET_LIMIT;
  if (hasDefaultLimit && request !== undefined && amountOf(request) >= 256 * MIB) {
    if (isGuaranteed({ resources: { requests, limits: { ...limits, memory: request } } })) limits.memory = request;
  }
  return Object.fromEntries(Object.entries({ requests, limits }).filter(([, one]) => Object.keys(one).length > 0));
}

export function findResourceConflicts(options: PodOptions): string[] {
  return KINDS.filter((kind) => amountOf(options[`${kind}-request`]) > amountOf(options[`${kind}-limit`])).map(
    (kind) => `${PREFIX}${kind}-request exceeds ${PREFIX}${kind}-limit: lower the request or raise the limit`,
  );
}

/**
 * Under a memory limit, V8's default young generation is so small that running calls outlive it. So each of its two
 * halves may take a tenth of the heap, rounded down to a power of two. The library chart has the same rule.
 */
export function heapFlags(heapMiB: number): string {
  const semiMiB = [32, 16, 8, 4].find((size) => 10 * size <= heapMiB) ?? 2;
  return `--max-semi-space-size=${semiMiB} --max-old-space-size=${heapMiB}`;
}

/** Returns `NODE_OPTIONS` with the heap that the pod's annotations imply; empty if they imply none. */
export function heapSetting(base: SidecarContainer, { limits }: Resources, options: PodOptions) {
  const variable = base.env.find(({ name }) => name === "NODE_OPTIONS");
  const flags = typeof variable?.value === "string" ? variable.value : "";
  const limit = amountOf(limits?.memory);
  const defaultLimit = amountOf(base.resources.limits?.memory);
  const defaultMiB = Number(HEAP_FLAG.exec(flags)?.[1] ?? HEAP_MIB_MIN);
  let heapMiB = options["heap-mib"];
  // Flags that come from a Secret or ConfigMap cannot be edited here.
  if (heapMiB === undefined && limit > 0 && limit !== defaultLimit && variable?.valueFrom === undefined) {
    const least = limit > defaultLimit ? defaultMiB : HEAP_MIB_MIN;
    heapMiB = Math.max(least, Math.floor((limit * HEAP_SHARE) / MIB));
  }
  // The default heap needs the default limit, which a pod with pod-level resources does not get.
  if (limits?.memory === undefined && base.resources.limits?.memory === UNSET_LIMIT) heapMiB ??= 160;
  if (heapMiB === undefined) return [];
  // A young generation that the user has sized keeps its size.
  const others = flags.replace(heapFlags(defaultMiB), heapFlags(heapMiB)).replace(HEAP_FLAG, "");
  return [{ name: "NODE_OPTIONS", value: `${others} --max-old-space-size=${heapMiB}`.trim() }];
}

function isGuaranteed({ resources }: Pick<Container, "resources">): boolean {
  return KINDS.every((kind) => {
    const limit = amountOf(resources?.limits?.[kind]);
    return limit > 0 && amountOf(resources?.requests?.[kind] ?? resources?.limits?.[kind]) === limit;
  });
}

/** Warns if the sidecar changes the pod's QoS class from Guaranteed. */
export function findLostGuarantee(pod: Pod, sidecar: SidecarContainer): string[] {
  const containers = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])];
  if (hasPodResources(pod) || !containers.every(isGuaranteed) || isGuaranteed(sidecar)) return [];
  return [
    "the sidecar changes this pod's QoS class from Guaranteed to Burstable: set " +
      `${PREFIX}cpu-request equal to cpu-limit, and memory-request equal to memory-limit`,
  ];
}
