/** Puts the guard in front of a port of the app: what leads to the port by its name then leads to the guard. */
import { type PodOptions, PREFIX } from "./annotations.ts";
import { addOperation, type PatchOperation } from "./patch.ts";
import type { Container, Pod } from "./pod.ts";
import type { SidecarContainer } from "./template.ts";

/** A port of the app that has a name, and where the pod declares it. */
interface NamedPort {
  readonly name: string;
  readonly number: number;
  /** Index of the container, and of the port in it. */
  readonly container: number;
  readonly port: number;
}

/** Returns the named ports in the order in which Kubernetes looks for the port that a Service names. */
function namedPortsOf({ spec }: Pod): NamedPort[] {
  return spec.containers.flatMap(({ ports }, container) =>
    (ports ?? []).flatMap(({ name, containerPort: number, protocol }, port) =>
      name && (protocol ?? "TCP") === "TCP" ? [{ name, number, container, port }] : [],
    ),
  );
}

function findNamedPort(pod: Pod, { "guarded-port": wanted }: PodOptions): NamedPort | undefined {
  return namedPortsOf(pod).find(({ name, number }) => name === wanted || number === wanted);
}

/** Returns the number of the port that the guard stands in front of; undefined if there is none, or nobody knows it. */
export function guardedPortOf(pod: Pod, options: PodOptions): number | undefined {
  const wanted = options["guarded-port"];
  return typeof wanted === "number" ? wanted : findNamedPort(pod, options)?.number;
}

/**
 * Gives the name of the guarded port to the guard's, in the app's own container: Services of every Kubernetes look
 * there. The app's probes and hooks that went by the name get the number, since they ask about the app.
 */
export function guardPort(pod: Pod, options: PodOptions, guard: number): PatchOperation[] {
  const found = findNamedPort(pod, options);
  const container = found && pod.spec.containers[found.container];
  if (found === undefined || container === undefined) return [];
  const steps = ["spec", "containers", found.container];
  const place = [...steps, "ports", found.port];
  return [
    addOperation([...place, "containerPort"], guard),
    // On the node's network both numbers have to be the same. Elsewhere the node's port goes on leading to the name.
    ...(pod.spec.hostNetwork === true ? [addOperation([...place, "hostPort"], guard)] : []),
    addOperation([...steps, "ports", "-"], { containerPort: found.number, protocol: "TCP" }),
    ...handlersOf(container)
      .filter(({ port }) => port === found.name)
      .map(({ path }) => addOperation([...steps, ...path, "port"], found.number)),
  ];
}

/** Finds what the kubelet asks of a container by a port: its probes and hooks. */
function handlersOf({ livenessProbe, readinessProbe, startupProbe, lifecycle }: Container) {
  const handlers = [
    { path: ["livenessProbe"], handler: livenessProbe },
    { path: ["readinessProbe"], handler: readinessProbe },
    { path: ["startupProbe"], handler: startupProbe },
    { path: ["lifecycle", "postStart"], handler: lifecycle?.postStart },
    { path: ["lifecycle", "preStop"], handler: lifecycle?.preStop },
  ];
  return handlers.flatMap(({ path, handler }) =>
    (["httpGet", "tcpSocket"] as const).map((kind) => ({ path: [...path, kind], port: handler?.[kind]?.port })),
  );
}

/** Says why requests would bypass the guard that a pod asks for, and what to change. */
export function findWaysPastGuard(pod: Pod, options: PodOptions, sidecar: SidecarContainer, guard: number): string[] {
  const wanted = options["guarded-port"];
  if (wanted === undefined) return findUnusedGuardOptions(options, sidecar);
  if (guardedPortOf(pod, options) === guard) {
    return [
      `${PREFIX}guarded-port leads to ${guard}, so the guard would forward to itself: if this is a copy of an ` +
        "injected pod, create it from the original manifest; otherwise move the app to another port",
    ];
  }
  if (findNamedPort(pod, options) !== undefined) return [];
  if (typeof wanted === "number") {
    // A pod that declares the guard's port has routed its Services there itself.
    if (pod.spec.containers.some(({ ports }) => ports?.some(({ containerPort }) => containerPort === guard))) return [];
    return [
      `Services would bypass the guard because port ${wanted} has no name: name it under the container's ports, ` +
        `such as http, and use that name as the Service's targetPort. If that is already ${guard}, declare that port`,
    ];
  }
  const names = namedPortsOf(pod).map(({ name }) => name);
  const fix =
    names.length === 0
      ? "give the app's port that name"
      : `give the app's port that name, or use ${names.join(" or ")}`;
  return [`${PREFIX}guarded-port is ${wanted}, and no container has a port of that name: ${fix}`];
}

/** Finds a guarded container that gets SIGTERM while requests still arrive. */
export function findMissingPause(pod: Pod, options: PodOptions): string[] {
  const port = guardedPortOf(pod, options);
  if (port === undefined) return [];
  const { containers } = pod.spec;
  const declaring = containers.filter(({ ports }) => ports?.some(({ containerPort }) => containerPort === port));
  const candidates = declaring.length > 0 ? declaring : containers;
  if (candidates.some(({ lifecycle }) => lifecycle?.preStop)) return [];
  return [
    `container ${candidates[0]?.name} has no preStop hook, so a rollout can fail guarded requests and hold their ` +
      "keys: add lifecycle.preStop with a pause of 10 s",
  ];
}

/** Finds annotations that configure a guard, if no variable or settings file can enable one. */
function findUnusedGuardOptions(options: PodOptions, { env, envFrom }: SidecarContainer): string[] {
  if (envFrom !== undefined || env.some(({ name }) => /^ONCEWARD_(HTTP_LISTEN|CONFIG)$/.test(name))) return [];
  return (["http-scope", "http-retry-on", "http-namespace"] as const)
    .filter((name) => options[name] !== undefined)
    .map((name) => `${PREFIX}${name} configures a guard, and the pod has none: add ${PREFIX}guarded-port`);
}
