/** Compares a pod's annotations with a sidecar that the pod brought itself, for example from the library chart. */
import { mayProtect, type PodOptions, PREFIX, readAnnotations, requestsIn } from "./annotations.ts";
import { guardedPortOf } from "./guard.ts";
import type { Container, Pod } from "./pod.ts";

/** Returns the annotations that the container does not fulfil, split by whether protection depends on them. */
export function findUnmetRequests(pod: Pod, own: Container): { protecting: string[]; ignored: string[] } {
  const annotations = pod.metadata?.annotations ?? {};
  const met = findMetOptions(pod, own, readAnnotations(annotations).options);
  const unmet = requestsIn(annotations)
    .map(([name]) => name)
    .filter((name) => !met.includes(name.slice(PREFIX.length)));
  const protecting = unmet.filter((name) => mayProtect(name.slice(PREFIX.length)));
  return { protecting, ignored: unmet.filter((name) => !protecting.includes(name)) };
}

function findMetOptions(pod: Pod, { env, volumeMounts }: Container, options: PodOptions): string[] {
  const variable = (name: string) => env?.findLast((one) => one.name === name);
  const portIn = (name: string) => Number(/:(\d+)$/.exec(String(variable(name)?.value))?.[1]);
  const isMounted = (volume: unknown) => volumeMounts?.some(({ name }) => name === volume) ?? false;

  const isMet = (name: string, value: unknown): boolean => {
    if (name === "guarded-port") {
      // A name must lead to the guard, and a number is the port behind it.
      const side = typeof value === "number" ? "UPSTREAM" : "LISTEN";
      return guardedPortOf(pod, options) === portIn(`ONCEWARD_HTTP_${side}`);
    }
    if (name === "store-secret") {
      const found = variable("ONCEWARD_STORE")?.valueFrom?.secretKeyRef;
      const wanted = options[name];
      return found?.name === wanted?.name && found?.key === wanted?.key;
    }
    if (name.endsWith("-volume")) return isMounted(value);
    if (name.endsWith("-secret")) {
      const volume = `onceward-${name.replace(/-secret$/, "")}`;
      return pod.spec.volumes?.some((one) => one.name === volume && one.secret?.secretName === value) ?? false;
    }
    return variable(`ONCEWARD_${name.toUpperCase().replaceAll("-", "_")}`)?.value === value;
  };
  return Object.entries(options).flatMap(([name, value]) => (isMet(name, value) ? [name] : []));
}
