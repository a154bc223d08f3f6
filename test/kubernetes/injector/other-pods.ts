/** Pods that get no sidecar, and why. */
import type { Json } from "./apply.ts";
import { APP, pod } from "./pods.ts";

export interface OtherCase {
  readonly name: string;
  readonly pod: Json;
  readonly kind: "leave" | "refuse";
  readonly why: string;
}

export const OTHERS: readonly OtherCase[] = [
  {
    name: "one that opts out",
    pod: { ...pod(), metadata: { labels: { "onceward.dev/inject": "disabled" } } },
    kind: "leave",
    why: "opted out",
  },
  {
    name: "one that brings its own, as init container",
    pod: pod({ initContainers: [{ name: "onceward", image: "mine", restartPolicy: "Always" }] }),
    kind: "leave",
    why: "injected already",
  },
  {
    name: "one that brings its own, as container",
    pod: pod({ containers: [APP, { name: "onceward", image: "mine" }] }),
    kind: "leave",
    why: "injected already",
  },
  {
    name: "one whose init container only has the sidecar's name",
    pod: pod({ initContainers: [{ name: "onceward", image: "mine" }] }),
    kind: "refuse",
    why: "is not a sidecar: rename it",
  },
  {
    name: "one whose request exceeds its limit",
    pod: pod({}, { "onceward.dev/memory-request": "1G", "onceward.dev/memory-limit": "900Mi" }),
    kind: "refuse",
    why: "memory-request exceeds onceward.dev/memory-limit",
  },
  {
    name: "one without containers",
    pod: pod({ containers: [] }),
    kind: "leave",
    why: "not a valid pod",
  },
  { name: "one without a spec", pod: { apiVersion: "v1", kind: "Pod" }, kind: "leave", why: "not a valid pod" },
  { name: "what is no object", pod: "pod", kind: "leave", why: "not a valid pod" },
  { name: "one on the node's network", pod: pod({ hostNetwork: true }), kind: "refuse", why: "onceward.dev/transport" },
  {
    name: "one on the node's network, which only its namespace asks for",
    pod: { ...pod({ hostNetwork: true }), metadata: { name: "agent" } },
    kind: "leave",
    why: "onceward.dev/transport",
  },
  { name: "one for Windows", pod: pod({ os: { name: "windows" } }), kind: "refuse", why: "Linux" },
  {
    name: "one for nodes with Windows",
    pod: pod({ nodeSelector: { "kubernetes.io/os": "windows" } }),
    kind: "refuse",
    why: "Linux",
  },
  {
    name: "one whose volume is not there",
    pod: pod({}, { "onceward.dev/store": "embedded", "onceward.dev/data-volume": "claim" }),
    kind: "refuse",
    why: "no such volume",
  },
  {
    name: "one that says it wrongly, everything at once",
    pod: pod({}, { "onceward.dev/transport": "quic", "onceward.dev/memory-limit": "much" }),
    kind: "refuse",
    why: "onceward.dev/transport: must be tcp or uds; onceward.dev/memory-limit: must be a quantity",
  },
  {
    name: "one whose own volume would replace the access file that it asks for",
    pod: pod(
      { volumes: [{ name: "onceward-access", secret: { secretName: "other" } }] },
      { "onceward.dev/access-secret": "callers" },
    ),
    kind: "refuse",
    why: "has the Secret other, but an annotation names callers",
  },
  {
    name: "one with two stores",
    pod: pod({}, { "onceward.dev/store": "redis://r", "onceward.dev/store-secret": "s" }),
    kind: "refuse",
    why: "mutually exclusive",
  },
];
