/** The sidecar for one pod: the template's, changed by the options of the pod. */
import { parseStore, STORE_TRAITS } from "../config/store-setting.ts";
import { type PodOptions, PREFIX } from "./annotations.ts";
import { override, withCredentials } from "./credentials.ts";
import { guardedPortOf } from "./guard.ts";
import { hooksFor } from "./hooks.ts";
import { asksForSidecar, type Pod } from "./pod.ts";
import { heapSetting, resourcesFor } from "./resources.ts";
import type { SidecarContainer, Template, Variant } from "./template.ts";

export interface SidecarSpec {
  readonly container: SidecarContainer;
  readonly isNative: boolean;
  readonly isEmbedded: boolean;
  readonly variant: Variant;
  /** Volumes that the pod gets with the sidecar. */
  readonly volumes: Variant["volumes"];
}

const EMBEDDED = "embedded";
/** Where the volume with the settings file of a pod is mounted. */
const CONFIG_FOLDER = "/etc/onceward/config";

export function buildSidecar(template: Template, options: PodOptions, pod: Pod): SidecarSpec {
  const guardedPort = guardedPortOf(pod, options);
  const variant = withCredentials(template.variants[options.transport ?? template.transport], options);
  const isNative = options["native-sidecar"] ?? template.native;
  const isEmbedded = storesInPod(template, options);
  const base = isNative ? variant.sidecar : variant.legacySidecar;
  const volume = options["data-volume"] ?? template.dataVolume;
  const source = [...(pod.spec.volumes ?? []), ...variant.volumes].find(({ name }) => name === volume);
  const resources = resourcesFor(base.resources, options, pod);
  const container: SidecarContainer = {
    ...base,
    env: override(base.env, [
      ...overrideStore(template, options, isEmbedded),
      ...overrideSettings(options),
      ...heapSetting(base, resources, options),
      ...(isEmbedded ? ephemeralSetting(template, options, source) : []),
      ...(guardedPort === undefined ? [] : guardSettings(template.guardPort, guardedPort)),
    ]),
    resources,
    readinessProbe: readinessFor(base, template, pod),
    ...hooksFor(variant, pod, { isNative, isGuard: guardedPort !== undefined }),
  };
  const dataMounts = template.embedded.volumeMounts.map((mount) => ({ ...mount, name: volume ?? mount.name }));
  const mounts = mountConfig([...(base.volumeMounts ?? []), ...(isEmbedded ? dataMounts : [])], options);
  const dataVolumes = isEmbedded && volume === undefined ? template.embedded.volumes : [];
  return {
    container: mounts.length === 0 ? container : { ...container, volumeMounts: mounts },
    isNative,
    isEmbedded,
    variant,
    volumes: [...variant.volumes, ...dataVolumes],
  };
}

function storesInPod(template: Template, options: PodOptions): boolean {
  if (options["store-secret"] !== undefined) return false;
  if (options.store === undefined) return template.isEmbedded;
  return options.store === EMBEDDED || options.store.startsWith(`${EMBEDDED}:`);
}

/** Finds why the sidecar could not start with the store that the pod names. */
export function findStoreProblems(options: PodOptions, { env }: SidecarContainer): string[] {
  const textOf = (variable: string) => String(env.find(({ name }) => name === variable)?.value);
  const url = textOf("ONCEWARD_STORE");
  // The kubelet replaces $(NAME) later.
  if (options.store === undefined || url.includes("$(")) return [];
  try {
    const { insteadOfDurability } = STORE_TRAITS[parseStore(url).kind];
    if (insteadOfDurability === undefined || !/:\s*0*[1-9]/.test(textOf("ONCEWARD_DURABILITY"))) return [];
    return [`${PREFIX}store conflicts with the chart's ONCEWARD_DURABILITY: ${insteadOfDurability}`];
  } catch (error) {
    return [`${PREFIX}store: ${error instanceof Error ? error.message : error}`];
  }
}

type Mounts = NonNullable<SidecarContainer["volumeMounts"]>;

/** Mounts the settings file of the pod, in place of what the template may have there. */
function mountConfig(mounts: Mounts, { "config-volume": name }: PodOptions): Mounts {
  if (name === undefined) return mounts;
  return [
    ...mounts.filter((one) => one.mountPath !== CONFIG_FOLDER),
    { name, mountPath: CONFIG_FOLDER, readOnly: true },
  ];
}

type Variable = SidecarContainer["env"][number];

function overrideStore(template: Template, options: PodOptions, isEmbedded: boolean): Variable[] {
  const name = "ONCEWARD_STORE";
  const secret = options["store-secret"];
  if (isEmbedded) return [{ name, value: embeddedStoreUrl(template, options) }];
  if (secret !== undefined) return [{ name, valueFrom: { secretKeyRef: secret } }];
  return options.store === undefined ? [] : [{ name, value: options.store }];
}

function overrideSettings(options: PodOptions): Variable[] {
  const given = {
    ONCEWARD_DEPLOYMENT: options.deployment,
    ONCEWARD_LOG_LEVEL: options["log-level"],
    ONCEWARD_HTTP_SCOPE: options["http-scope"],
    ONCEWARD_HTTP_RETRY_ON: options["http-retry-on"],
    ONCEWARD_HTTP_NAMESPACE: options["http-namespace"],
    ONCEWARD_ENCRYPTION_KEY_ID: options["encryption-key-id"],
    ONCEWARD_CONFIG: options["config-volume"] && `${CONFIG_FOLDER}/onceward.yaml`,
  };
  return Object.entries(given).flatMap(([name, value]) => (value === undefined ? [] : [{ name, value }]));
}

/** Tells the sidecar that its embedded store is deleted with the pod, and whether it may have an inbox anyway. */
function ephemeralSetting(template: Template, options: PodOptions, volume: object | undefined): Variable[] {
  const isAcknowledged = options["acknowledge-event-loss"] ?? template.acknowledgedEventLoss;
  const name = isAcknowledged ? "ONCEWARD_EVENT_LOSS_ACKNOWLEDGED" : "ONCEWARD_EPHEMERAL_STORE";
  const isTemporary = volume === undefined || "emptyDir" in volume || "ephemeral" in volume;
  const isInDataVolume = /^embedded:\/var\/lib\/onceward(\/|$)/.test(embeddedStoreUrl(template, options));
  return isTemporary && isInDataVolume ? [{ name, value: "true" }] : [];
}

function guardSettings(guardPort: number, guardedPort: number): Variable[] {
  return [
    { name: "ONCEWARD_HTTP_LISTEN", value: `[::]:${guardPort}` },
    { name: "ONCEWARD_HTTP_UPSTREAM", value: `127.0.0.1:${guardedPort}` },
  ];
}

function embeddedStoreUrl({ embedded }: Template, { store }: PodOptions): string {
  return store === undefined || store === EMBEDDED ? embedded.url : store;
}

/** A pod that only its namespace selects may be the store itself, which would wait forever for its own readiness. */
function readinessFor({ readinessProbe }: SidecarContainer, { alwaysChecksStore }: Template, pod: Pod) {
  if (alwaysChecksStore || asksForSidecar(pod)) return readinessProbe;
  return { ...readinessProbe, httpGet: { ...readinessProbe.httpGet, path: "/livez" } };
}
