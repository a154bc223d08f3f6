/** A pod as people write it or other webhooks leave it, and the expected result. */
import type { Json } from "./apply.ts";

export interface PodCase {
  readonly name: string;
  readonly pod: Json;
  /**
   * Names of the init containers after injection, with a star if they keep running, and then of the other containers.
   */
  readonly inits: readonly string[];
  readonly containers: readonly string[];
  /** Names of the volumes after injection. */
  readonly volumes?: readonly string[];
  /** Words from each expected warning. */
  readonly warnings?: readonly string[];
}

const ASKS = { "onceward.dev/inject": "enabled" };
/** What a guard on a shared store needs. */
export const CHOSEN = {
  "onceward.dev/http-scope": "header:authorization",
  "onceward.dev/http-retry-on": "none",
  "onceward.dev/http-namespace": "default",
};
export const APP = { name: "app", image: "app:1" };
const PROXY = { name: "istio-proxy", image: "proxyv2", restartPolicy: "Always", ports: [{ containerPort: 15090 }] };
const HTTP = { name: "http", containerPort: 8080 };
const MIGRATE = { name: "migrate", image: "app:1", args: ["migrate"] };

/** A name that ends in `*` is a native sidecar's. */
function initContainer(name: string): Json {
  return { name: name.replace("*", ""), image: "init:1", ...(name.endsWith("*") && { restartPolicy: "Always" }) };
}

export function pod(spec: Json = {}, annotations?: Readonly<Record<string, string>>): Json {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { generateName: "app-", labels: ASKS, ...(annotations && { annotations }) },
    spec: { containers: [APP], ...spec },
  };
}

/** Pods that get a sidecar. The template's defaults are a native sidecar, TCP on the loopback, and a Redis. */
export const INJECTED: readonly PodCase[] = [
  { name: "a plain one", pod: pod(), inits: ["onceward*"], containers: ["app"] },
  {
    name: "that of a Job",
    pod: pod({ restartPolicy: "Never", activeDeadlineSeconds: 600 }),
    inits: ["onceward*"],
    containers: ["app"],
  },
  {
    name: "one with init containers, which can call it",
    pod: pod({ initContainers: [MIGRATE, { name: "warm", image: "app:1" }] }),
    inits: ["onceward*", "migrate", "warm"],
    containers: ["app"],
  },
  {
    name: "one with a mesh's native sidecar, whose proxy comes first",
    pod: pod({ initContainers: [PROXY, MIGRATE] }),
    inits: ["istio-proxy*", "onceward*", "migrate"],
    containers: ["app"],
  },
  ...[
    ["istio-init", "istio-proxy*", "onceward*"],
    ["istio-validation", "istio-proxy*", "enable-core-dump", "logs*", "onceward*", "migrate"],
    ["linkerd-init", "linkerd-proxy*", "onceward*", "migrate"],
    ["linkerd-network-validator", "linkerd-proxy*", "onceward*"],
    ["onceward*", "istio-init", "migrate", "istio-proxy*"],
    ["onceward*", "istio-validation", "migrate"],
  ].map((inits) => ({
    name: `one in a mesh, as ${inits.join(", ")}`,
    pod: pod({ initContainers: inits.filter((name) => name !== "onceward*").map(initContainer) }),
    inits,
    containers: ["app"],
  })),
  {
    name: "one whose init containers all keep running",
    pod: pod({ initContainers: [PROXY, { name: "logs", image: "fluent", restartPolicy: "Always" }] }),
    inits: ["istio-proxy*", "logs*", "onceward*"],
    containers: ["app"],
  },
  {
    name: "one with a mesh's ordinary sidecar",
    pod: pod({ containers: [APP, { name: "linkerd-proxy", image: "proxy" }] }),
    inits: ["onceward*"],
    containers: ["app", "linkerd-proxy"],
  },
  {
    name: "one that wants it first",
    pod: pod({ initContainers: [PROXY] }, { "onceward.dev/position": "first" }),
    inits: ["onceward*", "istio-proxy*"],
    containers: ["app"],
  },
  {
    name: "one that wants it last",
    pod: pod({ initContainers: [MIGRATE] }, { "onceward.dev/position": "last" }),
    inits: ["migrate", "onceward*"],
    containers: ["app"],
    warnings: ["end before onceward starts and cannot call it: migrate"],
  },
  {
    name: "one with several containers, variables and volumes",
    pod: pod({
      containers: [
        { ...APP, env: [{ name: "A", value: "$(ONCEWARD_ADDRESS)" }], volumeMounts: [{ name: "v", mountPath: "/v" }] },
        { name: "worker", image: "app:1", env: [] },
        { name: "own", image: "app:1", env: [{ name: "ONCEWARD_ADDRESS", value: "dns:///shared:7600" }] },
      ],
      volumes: [{ name: "v", emptyDir: {} }],
    }),
    inits: ["onceward*"],
    containers: ["app", "worker", "own"],
    volumes: ["v"],
  },
  {
    name: "one that wants a socket",
    pod: pod({ volumes: [{ name: "v", emptyDir: {} }] }, { "onceward.dev/transport": "uds" }),
    inits: ["onceward*"],
    containers: ["app"],
    volumes: ["v", "onceward-run"],
  },
  {
    name: "one on the node's network, on a socket",
    pod: pod({ hostNetwork: true }, { "onceward.dev/transport": "uds" }),
    inits: ["onceward*"],
    containers: ["app"],
    volumes: ["onceward-run"],
  },
  {
    name: "one that wants an ordinary container",
    pod: pod({ initContainers: [MIGRATE] }, { "onceward.dev/native-sidecar": "false" }),
    inits: ["migrate"],
    containers: ["onceward", "app"],
    warnings: ["end before onceward starts and cannot call it: migrate"],
  },
  {
    name: "one that wants an ordinary container beside a mesh's native one, and whose migration calls another onceward",
    pod: pod(
      { initContainers: [PROXY, { ...MIGRATE, env: [{ name: "ONCEWARD_ADDRESS", value: "onceward:7600" }] }] },
      { "onceward.dev/native-sidecar": "false" },
    ),
    inits: ["istio-proxy*", "migrate"],
    containers: ["onceward", "app"],
  },
  {
    name: "one whose init containers want a socket, variables and volumes of their own",
    pod: pod(
      {
        initContainers: [
          {
            ...MIGRATE,
            env: [{ name: "A", value: "$(ONCEWARD_ADDRESS)" }],
            volumeMounts: [{ name: "v", mountPath: "/v" }],
          },
          { name: "warm", image: "app:1", env: [] },
        ],
        volumes: [{ name: "v", emptyDir: {} }],
      },
      { "onceward.dev/transport": "uds" },
    ),
    inits: ["onceward*", "migrate", "warm"],
    containers: ["app"],
    volumes: ["v", "onceward-run"],
  },
  {
    name: "one that is pulled with a secret",
    pod: pod({ imagePullSecrets: [{ name: "own" }] }),
    inits: ["onceward*"],
    containers: ["app"],
  },
  {
    name: "one that keeps its records itself",
    pod: pod({}, { "onceward.dev/store": "embedded" }),
    inits: ["onceward*"],
    containers: ["app"],
    volumes: ["onceward-data"],
    warnings: ["lost with the pod"],
  },
  {
    name: "one that keeps its records in a volume of its own",
    pod: pod(
      { volumes: [{ name: "claim", persistentVolumeClaim: { claimName: "c" } }] },
      { "onceward.dev/store": "embedded", "onceward.dev/data-volume": "claim" },
    ),
    inits: ["onceward*"],
    containers: ["app"],
    volumes: ["claim"],
    warnings: ["lost with the pod", "user 65532 and may not be able to write to volume claim: set the pod's"],
  },
  {
    name: "one whose volume belongs to a group",
    pod: pod(
      {
        securityContext: { fsGroup: 2000 },
        volumes: [{ name: "claim", persistentVolumeClaim: { claimName: "c" } }],
      },
      { "onceward.dev/store": "embedded", "onceward.dev/data-volume": "claim" },
    ),
    inits: ["onceward*"],
    containers: ["app"],
    volumes: ["claim"],
    warnings: ["lost with the pod"],
  },
  {
    name: "one with the label as an annotation",
    pod: pod({}, { "onceward.dev/inject": "enabled", "other.dev/x": "y" }),
    inits: ["onceward*"],
    containers: ["app"],
    warnings: ["is a label"],
  },
  {
    name: "one copied from another, with what was said about that",
    pod: pod({}, { "onceward.dev/status": '{"version":"0.0.1"}' }),
    inits: ["onceward*"],
    containers: ["app"],
  },
  {
    name: "one that takes our port",
    pod: pod({ containers: [{ ...APP, ports: [{ containerPort: 7601 }] }] }),
    inits: ["onceward*"],
    containers: ["app"],
    warnings: ["7601"],
  },
  {
    name: "one whose port is guarded, with probes and hooks that go by its name",
    pod: pod(
      {
        containers: [
          {
            ...APP,
            ports: [{ name: "metrics", containerPort: 9090 }, HTTP],
            readinessProbe: { httpGet: { path: "/ready", port: "http" } },
            lifecycle: { preStop: { httpGet: { path: "/drain", port: "http" } } },
          },
        ],
      },
      { ...CHOSEN, "onceward.dev/guarded-port": "http" },
    ),
    inits: ["onceward*"],
    containers: ["app"],
  },
  {
    name: "one on the node's network whose port is guarded",
    pod: pod(
      { hostNetwork: true, containers: [{ ...APP, ports: [{ ...HTTP, hostPort: 8080 }] }] },
      { ...CHOSEN, "onceward.dev/transport": "uds", "onceward.dev/guarded-port": "http" },
    ),
    inits: ["onceward*"],
    containers: ["app"],
    volumes: ["onceward-run"],
    warnings: ["no preStop hook"],
  },
  {
    name: "one that declares the guard's port itself, and brings a settings file",
    pod: pod(
      {
        containers: [{ ...APP, ports: [{ containerPort: 8080 }, { ...HTTP, containerPort: 7603 }] }],
        volumes: [{ name: "settings", configMap: { name: "settings" } }],
      },
      { "onceward.dev/guarded-port": "8080", "onceward.dev/config-volume": "settings" },
    ),
    inits: ["onceward*"],
    containers: ["app"],
    volumes: ["settings"],
    warnings: ["declares port 7603", "no preStop hook"],
  },
  {
    name: "an odd one: lists that are null or empty, members that nobody knows",
    pod: {
      ...pod({ initContainers: null, volumes: [], future: { deep: [1, null, { "a/b~c": true }] } }),
      metadata: { labels: { ...ASKS, "x/y": "~" }, annotations: null, creationTimestamp: null, ours: 1 },
    },
    inits: ["onceward*"],
    containers: ["app"],
  },
  {
    name: "an odd one: no labels, asked for by its namespace",
    pod: { apiVersion: "v1", kind: "Pod", metadata: { name: "bare" }, spec: { containers: [{ ...APP, env: null }] } },
    inits: ["onceward*"],
    containers: ["app"],
  },
];
