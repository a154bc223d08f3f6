/** What a pod can set for its sidecar by annotations. */
import type * as z from "zod";
import { nearest } from "../base/nearest.ts";
import { ENCRYPTION_SETTINGS } from "../config/encryption/settings.ts";
import { parseScope } from "../config/http-scope.ts";
import { HTTP_SETTINGS } from "../config/http-settings.ts";
import { inputSchema, plainInputSchema } from "../config/input-schema.ts";
import { SETTINGS } from "../config/settings.ts";
import { suggestStore } from "../config/suggest-store.ts";
import { flag, logLevel, oneOf } from "../config/values.ts";

export const PREFIX = "onceward.dev/";
/** A label of the pod or its namespace, by which the API server selects pods for injection. */
export const INJECT_LABEL = `${PREFIX}inject`;
/** An annotation that the injector writes: what it put into the pod, as JSON. */
export const STATUS_ANNOTATION = `${PREFIX}status`;
/** An annotation that the injector writes: its warnings, one per line. A controller's pods have no other reader. */
export const WARNINGS_ANNOTATION = `${PREFIX}warnings`;
/** The same bounds as for the chart's `heapMiB`. */
export const HEAP_MIB_MIN = 32;
const HEAP_MIB_MAX = 65_536;

/** A text that matches a pattern. `message` says what it must be. */
function matching(pattern: RegExp, message: string): z.ZodType<string> {
  return inputSchema((text) => {
    if (pattern.test(text)) return text;
    throw new Error(message);
  });
}

const QUANTITY = /^\d+(\.\d+)?(m|k|M|G|T|Ki|Mi|Gi|Ti)?$/;
const nameOf = (what: string) => matching(/^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/, `must be the name of a ${what}`);

/**
 * A quantity in Kubernetes' sense. `correct` turns a wrong text into what it most likely means, for the error message.
 */
function quantity(correct: (text: string) => string): z.ZodType<string> {
  return plainInputSchema((given) => {
    const text = given.replace(/ +(?=[a-z]+$)/i, "");
    const meant = correct(text);
    if (meant === text && QUANTITY.test(text)) return text;
    throw new Error(QUANTITY.test(meant) ? `${given}: write ${meant}` : "must be a quantity, such as 250m or 128Mi");
  });
}

const cpu = quantity((text) => text.replace(",", ".").replace(/(?<=\d)M$/, "m"));
/** `m` means a thousandth of a byte, which makes no sense for memory, so `Mi` is suggested. */
const memory = quantity((text) =>
  text.replace(/(?<=\d)([kmgt])(i?b?)$/i, (unit, letter: string, rest: string) => {
    return rest === "" && letter !== "m" && QUANTITY.test(text) ? unit : `${letter.toUpperCase()}i`;
  }),
);

const PORT_NAME = /^(?=.{1,15}$)(?=.*[a-z])[a-z0-9]+(-[a-z0-9]+)*$/;
const PORT_MAX = 65_535;

/** A port as Kubernetes takes it: a name, or a number. */
const port = inputSchema((text): string | number => {
  const number = /^\d+$/.test(text) ? Number(text) : 0;
  if (number > 0 && number <= PORT_MAX) return number;
  if (PORT_NAME.test(text)) return text;
  throw new Error("must be the name or number of an application port, such as http");
});

const heapMiB = inputSchema((text) => {
  const number = /^\d+$/.test(text) ? Number(text) : 0;
  if (number >= HEAP_MIB_MIN && number <= HEAP_MIB_MAX) return number;
  throw new Error(`must be a number of MiB from ${HEAP_MIB_MIN} to ${HEAP_MIB_MAX}, such as 160`);
});

interface Annotation<T> {
  readonly schema: z.ZodType<T>;
  readonly meaning: string;
}

function annotation<T>(schema: z.ZodType<T>, meaning: string): Annotation<T> {
  return { schema, meaning };
}

/** All annotations, without their prefix. The table in charts/onceward/README.md is generated from this one. */
export const ANNOTATIONS = {
  store: annotation(
    inputSchema((text) => {
      const meant = text === "embedded" ? undefined : suggestStore(text);
      if (meant !== undefined) throw new Error(`must include the store type: write ${meant}`);
      if (text === "") throw new Error("must be a store, such as redis://host:6379, or embedded");
      return text;
    }),
    "The store, as in `ONCEWARD_STORE`; `embedded` = inside the pod. For a URL with credentials, use `store-secret`.",
  ),
  "store-secret": annotation(
    matching(/^[a-z0-9][-a-z0-9.]*(\/[-._a-zA-Z0-9]+)?$/, "must be a secret's name, or name/key").transform((text) => {
      const [name = "", key = "store"] = text.split("/");
      return { name, key };
    }),
    "Secret in the pod's namespace that holds the store URL, as `name/key`. The key defaults to `store`.",
  ),
  deployment: annotation(
    SETTINGS.deployment.schema,
    "The [environment and service](../../docs/reference/deployment.md#naming-a-deployment), such as `prod/shop`.",
  ),
  transport: annotation(
    oneOf(["tcp", "uds"], { unix: "uds", socket: "uds" }),
    "`tcp` on the loopback, or `uds`: a Unix socket in a volume that the containers share.",
  ),
  "native-sidecar": annotation(flag, "`false` injects a regular container, for kubelets older than 1.29."),
  position: annotation(
    oneOf(["first", "last"]),
    "`first` or `last` among the init containers. Default: after native sidecars and a mesh's setup, before others.",
  ),
  "data-volume": annotation(
    nameOf("volume of the pod"),
    "Pod volume for an embedded store, such as a StatefulSet's claim, instead of an emptyDir.",
  ),
  "acknowledge-event-loss": annotation(
    flag,
    "`true` allows an [inbox](../../docs/reference/kubernetes.md#the-inbox) on a volume that is deleted with the pod.",
  ),
  "guarded-port": annotation(
    port,
    "The name of the app's port that the sidecar [guards](../../docs/kubernetes.md#the-guard-in-front-of-the-app).",
  ),
  "http-scope": annotation(
    inputSchema((text) => {
      parseScope(text);
      return text;
    }),
    "Identifies the client that owns a key, as in `ONCEWARD_HTTP_SCOPE`.",
  ),
  "http-retry-on": annotation(
    inputSchema((text) => {
      if (text !== "" && HTTP_SETTINGS.http_retry_on.schema.safeParse(text).success) return text;
      throw new Error("must be statuses from 400 to 599, such as 401,429, or none");
    }),
    "Statuses that the app sends only before any effect, or `none`, as in `ONCEWARD_HTTP_RETRY_ON`.",
  ),
  "http-namespace": annotation(
    HTTP_SETTINGS.http_namespace.schema,
    "Namespace of the guarded service's keys, as in `ONCEWARD_HTTP_NAMESPACE`.",
  ),
  "config-volume": annotation(
    nameOf("volume of the pod"),
    "A volume of the pod, such as a ConfigMap, with a settings file `onceward.yaml`.",
  ),
  "tls-secret": annotation(
    nameOf("secret"),
    "Secret with the sidecar's `tls.crt` and `tls.key`, valid for `localhost`.",
  ),
  "client-ca-secret": annotation(nameOf("secret"), "Secret whose `ca.crt` signs client certificates."),
  "access-secret": annotation(nameOf("secret"), "Secret with the access file, `access.yaml`."),
  "encryption-secret": annotation(
    nameOf("secret"),
    "Secret with the key file for [encryption](../../docs/reference/kubernetes.md#encryption), `keys`.",
  ),
  "encryption-key-id": annotation(
    ENCRYPTION_SETTINGS.encryption_key_id.schema.refine(
      (id) => id !== "",
      "is empty, but a pod cannot turn encryption off: set a key's id, or remove the annotation",
    ),
    "Id of the key that encrypts new data, in quotes. Default: the chart's id, also with the pod's own Secret.",
  ),
  "caller-token-secret": annotation(nameOf("secret"), "Secret with the application's `token`."),
  "caller-ca-secret": annotation(
    nameOf("secret"),
    "Secret whose `ca.crt` verifies the sidecar. Default: `tls-secret`.",
  ),
  "caller-certificate-secret": annotation(nameOf("secret"), "Secret with the application's `tls.crt` and `tls.key`."),
  "log-level": annotation(logLevel, "The sidecar's minimum log level."),
  "cpu-request": annotation(cpu, "The sidecar's CPU request."),
  "cpu-limit": annotation(cpu, "The sidecar's CPU limit."),
  "memory-request": annotation(memory, "The sidecar's memory request."),
  "memory-limit": annotation(memory, "The sidecar's memory limit. The JavaScript heap gets five eighths of it."),
  "heap-mib": annotation(heapMiB, "The sidecar's maximum JavaScript heap in MiB, instead of that share."),
} as const satisfies Record<string, Annotation<unknown>>;

type Values = { readonly [Name in keyof typeof ANNOTATIONS]: z.infer<(typeof ANNOTATIONS)[Name]["schema"]> };
export type PodOptions = Partial<Values>;

/** What the annotations of a pod say. */
export interface ReadAnnotations {
  readonly options: PodOptions;
  /** Mistakes that are ignored. The pod's creator sees them. */
  readonly warnings: readonly string[];
  /** Mistakes because of which the pod cannot get its sidecar. */
  readonly errors: readonly string[];
}

/** Returns the annotations by which a pod asks for something. The chart's `onceward.requests` has the same rule. */
export function requestsIn(annotations: Readonly<Record<string, string>>): [name: string, text: string][] {
  const others = [INJECT_LABEL, STATUS_ANNOTATION, WARNINGS_ANNOTATION];
  return Object.entries(annotations).filter(([name]) => name.startsWith(PREFIX) && !others.includes(name));
}

/**
 * Annotations that only tune the sidecar, so that a pod is just as protected where they cannot apply. The chart's
 * `onceward.tuning` has the same list.
 */
export const TUNING: readonly string[] = [
  "deployment",
  "transport",
  "native-sidecar",
  "position",
  "acknowledge-event-loss",
  "log-level",
  "cpu-request",
  "cpu-limit",
  "memory-request",
  "memory-limit",
  "heap-mib",
];
const PROTECTING = Object.keys(ANNOTATIONS).filter((name) => !TUNING.includes(name));
/** Words that start with this many equal letters count as the same word, such as `guard` and `guarded`. */
const STEM_LETTERS = 4;
/** Each of these also occurs in unrelated names, such as `build-id`, so they count only together. */
const KEY_ID_WORDS = ["key", "id"];
/** These never count alone. `on` also occurs in names such as `depends-on`. */
const COMMON_WORDS = [...KEY_ID_WORDS, "on"];

/** True if an annotation's name, without the prefix, is or resembles one on which the pod's protection depends. */
export function mayProtect(name: string): boolean {
  const known = nearest(name, Object.keys(ANNOTATIONS));
  if (known !== undefined) return !TUNING.includes(known);
  const stemsOf = (text: string) => text.split(/[-_.]|(?<=[a-z])(?=[A-Z])/).map((word) => word.slice(0, STEM_LETTERS));
  const stems = PROTECTING.flatMap(stemsOf).filter((stem) => !COMMON_WORDS.includes(stem));
  const given = stemsOf(name).map((stem) => stem.toLowerCase());
  return given.some((stem) => stems.includes(stem)) || KEY_ID_WORDS.every((word) => given.includes(word));
}

export function readAnnotations(annotations: Readonly<Record<string, string>>): ReadAnnotations {
  const options: Record<string, unknown> = {};
  const warnings =
    INJECT_LABEL in annotations
      ? [`${INJECT_LABEL} is a label, not an annotation: as an annotation it does nothing`]
      : [];
  const errors: string[] = [];
  for (const [full, text] of requestsIn(annotations)) {
    const name = full.slice(PREFIX.length);
    const known = Object.hasOwn(ANNOTATIONS, name) ? ANNOTATIONS[name as keyof typeof ANNOTATIONS] : undefined;
    if (known === undefined) {
      (mayProtect(name) ? errors : warnings).push(`${full} is not a known annotation: ${suggestion(name)}`);
    } else {
      const result = known.schema.safeParse(text);
      if (result.success) options[name] = result.data;
      else errors.push(`${full}: ${result.error.issues.map(({ message }) => message).join(", and ")}`);
    }
  }
  if (options.store !== undefined && options["store-secret"] !== undefined) {
    errors.push(`${PREFIX}store and ${PREFIX}store-secret are mutually exclusive`);
  }
  // Each value was checked just above by the schema of its annotation.
  return { options: options as PodOptions, warnings, errors };
}

function suggestion(name: string): string {
  const known = nearest(name, Object.keys(ANNOTATIONS));
  return known === undefined ? "remove it" : `did you mean ${PREFIX}${known}?`;
}
