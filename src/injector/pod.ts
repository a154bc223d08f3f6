/** The few fields of a pod that matter for injection. All others are left as they came. */
import * as z from "zod";
import { INJECT_LABEL, requestsIn } from "./annotations.ts";

const stringMap = z.record(z.string(), z.string()).nullish();
const namedObject = z.looseObject({ name: z.string() });
const amounts = z.record(z.string(), z.union([z.string(), z.number()]).transform(String));
/** Requests and limits. Kubernetes accepts a quantity as a string or as a number. */
export const resources = z.looseObject({ requests: amounts.nullish(), limits: amounts.nullish() });

/** A probe or a hook. Those that run a command name no port. */
const action = z.looseObject({ port: z.unknown() }).nullish();
const sleep = z.looseObject({ seconds: z.number().nullish() }).nullish();
const handler = z.looseObject({ httpGet: action, tcpSocket: action, sleep }).nullish();

const secretKeyRef = z.looseObject({ name: z.unknown().optional(), key: z.unknown().optional() }).nullish();
const variable = namedObject.extend({ valueFrom: z.looseObject({ secretKeyRef }).nullish() });
const volume = namedObject.extend({ secret: z.looseObject({ secretName: z.unknown().optional() }).nullish() });

const container = z.looseObject({
  name: z.string(),
  restartPolicy: z.string().nullish(),
  env: z.array(variable).nullish(),
  volumeMounts: z.array(namedObject).nullish(),
  ports: z
    .array(z.looseObject({ containerPort: z.number(), name: z.string().nullish(), protocol: z.string().nullish() }))
    .nullish(),
  resources: resources.nullish(),
  livenessProbe: handler,
  readinessProbe: handler,
  startupProbe: handler,
  lifecycle: z.looseObject({ postStart: handler, preStop: handler }).nullish(),
});

const requirement = z.looseObject({ key: z.string(), operator: z.string(), values: z.array(z.string()).nullish() });
const nodeTerm = z.looseObject({
  matchExpressions: z.array(requirement).nullish(),
  matchFields: z.array(requirement).nullish(),
});
const requiredNodes = z.looseObject({ nodeSelectorTerms: z.array(nodeTerm).nullish() }).nullish();
const nodeAffinity = z.looseObject({ requiredDuringSchedulingIgnoredDuringExecution: requiredNodes }).nullish();

const pod = z.looseObject({
  metadata: z
    .looseObject({
      name: z.string().nullish(),
      generateName: z.string().nullish(),
      labels: stringMap,
      annotations: stringMap,
    })
    .nullish(),
  spec: z.looseObject({
    containers: z.array(container).min(1),
    initContainers: z.array(container).nullish(),
    volumes: z.array(volume).nullish(),
    // Kubernetes accepts an entry without a name, and ignores it.
    imagePullSecrets: z.array(z.looseObject({ name: z.string().default("") })).nullish(),
    securityContext: z.looseObject({ fsGroup: z.number().nullish() }).nullish(),
    resources: resources.nullish(),
    terminationGracePeriodSeconds: z.number().nullish(),
    hostNetwork: z.boolean().nullish(),
    os: z.looseObject({ name: z.string() }).nullish(),
    nodeSelector: stringMap,
    affinity: z.looseObject({ nodeAffinity }).nullish(),
  }),
});

export type Container = z.infer<typeof container>;
export type Pod = z.infer<typeof pod>;

/** Reads a pod; undefined if it could not run. The API server itself refuses such a pod. */
export function readPod(object: unknown): Pod | undefined {
  const result = pod.safeParse(object);
  return result.success ? result.data : undefined;
}

/** True if the pod itself asks for the sidecar, by its label or any annotation, and not only its namespace. */
export function asksForSidecar({ metadata }: Pod): boolean {
  return metadata?.labels?.[INJECT_LABEL] === "enabled" || requestsIn(metadata?.annotations ?? {}).length > 0;
}

/** The kubelet still sets the deprecated label, and older manifests select by it. */
const OS_LABELS = ["kubernetes.io/os", "beta.kubernetes.io/os"];

/** True for a pod that cannot run on Linux. The chart's `onceward.onLinux` applies the same rule in mode policy. */
export function isForWindows({ spec }: Pod): boolean {
  if (spec.os?.name === "windows" || OS_LABELS.some((label) => spec.nodeSelector?.[label] === "windows")) return true;
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  // Terms are alternatives, and an empty term matches no node.
  const terms = (required?.nodeSelectorTerms ?? []).filter(
    (term) => term.matchExpressions?.length || term.matchFields?.length,
  );
  return terms.length > 0 && terms.every((term) => term.matchExpressions?.some(excludesLinux));
}

function excludesLinux({ key, operator, values }: z.infer<typeof requirement>): boolean {
  return OS_LABELS.includes(key) && operator === (values?.includes("linux") ? "NotIn" : "In");
}

/** True for an init container that keeps running beside the app. */
export function isSidecarContainer({ restartPolicy }: Container): boolean {
  return restartPolicy === "Always";
}
