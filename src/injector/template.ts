/** The template for sidecars, as the library chart renders it: one container for each way to run it. */
import { createHash } from "node:crypto";
import * as z from "zod";
import { jsonMistake } from "../base/json-mistake.ts";
import { injectorVariable } from "../config/injector-settings.ts";
import { resources } from "./pod.ts";

const named = z.looseObject({ name: z.string() });
const exec = z.object({ command: z.array(z.string()) });
const sidecar = z.looseObject({
  name: z.literal("onceward"),
  image: z.string().min(1),
  env: z.array(named),
  ports: z.array(z.looseObject({ containerPort: z.number() })),
  resources,
  readinessProbe: z.looseObject({ httpGet: z.looseObject({ path: z.string() }) }),
  volumeMounts: z.array(named).optional(),
  lifecycle: z
    .looseObject({
      postStart: z.object({ exec }).optional(),
      preStop: z.looseObject({ exec: exec.optional() }).optional(),
    })
    .optional(),
  securityContext: z.looseObject({ runAsUser: z.number().optional() }).optional(),
});
const variant = z.strictObject({
  sidecar,
  legacySidecar: sidecar,
  volumes: z.array(named).default([]),
  appEnv: z.array(named),
  appVolumeMounts: z.array(named).default([]),
});
const template = z.strictObject({
  version: z.string().min(1),
  /** True if pods get a native sidecar by default. */
  native: z.boolean(),
  /** The default transport. */
  transport: z.enum(["tcp", "uds"]),
  /** True if pods store their records themselves by default. */
  isEmbedded: z.boolean(),
  /** True if the platform's owner knows that each pod has its own embedded store. Pods then get no warning about it. */
  acknowledgedPerPod: z.boolean(),
  /** True if an inbox may use a volume that is deleted with the pod. */
  acknowledgedEventLoss: z.boolean().default(false),
  /** True if the operator wants the store checked for readiness in every pod, also if only its namespace asks. */
  alwaysChecksStore: z.boolean().default(false),
  /** The volume for an embedded store in pods that name none; absent for an emptyDir. */
  dataVolume: z.string().optional(),
  /** Where the guard listens, in pods that ask for it. */
  guardPort: z.number().default(7603),
  podLabels: z.record(z.string(), z.string()),
  /** Secrets for pulling the sidecar's image, in addition to the pod's own. */
  imagePullSecrets: z.array(named).default([]),
  embedded: z.strictObject({ url: z.string(), volumes: z.array(named), volumeMounts: z.array(named).length(1) }),
  variants: z.strictObject({ tcp: variant, uds: variant }),
});

export type SidecarContainer = z.infer<typeof sidecar>;
export type Variant = z.infer<typeof variant>;
export type Template = z.infer<typeof template> & {
  /** Identifies the template. Every pod that was made from it has this hash. */
  readonly hash: string;
};

const REMEDY = `${injectorVariable("template")} must point to the template rendered by this version's chart`;

/**
 * Reads a template.
 * @throws {Error} with one line that explains the mistake.
 */
export function readTemplate(text: string): Template {
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch (cause) {
    throw new Error(`the template is not valid JSON: ${jsonMistake(text)}: ${REMEDY}`, { cause });
  }
  const result = template.safeParse(content);
  if (!result.success) {
    const wrong = new Set(result.error.issues.map(({ path, code }) => path.join(".") || code));
    throw new Error(`the template does not match this version at ${[...wrong].join(", ")}: ${REMEDY}`);
  }
  return { ...result.data, hash: createHash("sha256").update(text).digest("hex").slice(0, 16) };
}
