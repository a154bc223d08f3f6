/** Generates chart values from the charts' own schemas, so that a new value is covered without a change here. */
import * as fc from "fast-check";
import chartValues from "../../../../charts/onceward/values.schema.json" with { type: "json" };
import libraryValues from "../../../../charts/onceward-lib/values.schema.json" with { type: "json" };
import type { Manifest } from "../../chart/support/helm.ts";

/** Texts that YAML, CEL or Kubernetes may read as something else, and some that fit the schemas' patterns. */
const TEXTS = [
  ...["", "1", "0.5", "1e3", "true", "no", "null", "a: b", "#x", "x y", "*", `"'\\`, "é\n", "A", "a..b", "-"],
  ...["name", "a.b", "example.com/key", "250m", "512Mi", "2Gi", "cpu", "memory", "30s", "[::1]", "0.0.0.0"],
  ...["compact", "replicas:1", `sha256:${"a".repeat(64)}`],
];
const NUMBERS = [-1, 0, 0.5, 1, 2, 7600, 7601, 10_250, 1e6, 2 ** 30];

/** Values whose content only Kubernetes defines, by the end of their name. The schemas accept any object there. */
const KUBERNETES_OBJECTS: readonly (readonly [RegExp, readonly object[]])[] = [
  [
    /extraEnv$/,
    [
      { name: "NODE_OPTIONS", value: "--no-deprecation" },
      { name: "N", value: 1 },
      { name: "B", value: true },
      { name: "E", value: null },
    ],
  ],
  [/envFrom$/, [{ secretRef: { name: "variables" } }]],
  [/extraVolumes$/, [{ name: "extra", emptyDir: { sizeLimit: "1Mi" } }]],
  [/^sidecar.extraVolumeMounts$/, [{ name: "name", mountPath: "/extra" }]],
  [/^injector.extraVolumeMounts$/, [{ name: "tls", mountPath: "/extra" }]],
  [/imagePullSecrets$/, [{ name: "login" }]],
  [/tolerations$/, [{ operator: "Exists" }]],
  [/egress\.\w+$|[fF]rom$/, [{ podSelector: {} }]],
];

function textsFor({ pattern = "", minLength = 0, enum: choices }: Manifest): string[] {
  return choices ?? TEXTS.filter((text) => text.length >= minLength && new RegExp(pattern).test(text));
}

/** The values of one setting that its schema accepts. */
function candidatesFor(schema: Manifest, path: string): unknown[] {
  const { anyOf, enum: choices, type, minimum = -Infinity, maximum = Infinity, items, additionalProperties } = schema;
  if (anyOf !== undefined) return anyOf.flatMap((one: Manifest) => candidatesFor(one, path));
  if (choices !== undefined) return choices;
  const numbers = [...NUMBERS, minimum, maximum].filter(
    (one) => Number.isFinite(one) && one >= minimum && one <= maximum,
  );
  const byType: Record<string, () => unknown[]> = {
    string: () => textsFor(schema),
    boolean: () => [true, false],
    number: () => numbers,
    integer: () => numbers.filter(Number.isInteger),
    array: () => {
      const entries = items.type === "object" ? KUBERNETES_OBJECTS.find(([name]) => name.test(path))?.[1] : undefined;
      if (entries !== undefined) return [[], entries];
      return candidatesFor(items, path).map((one) => [one]);
    },
    object: () => {
      if (additionalProperties === undefined) return [{}];
      const values = candidatesFor(additionalProperties, path);
      const keys = textsFor(schema.propertyNames ?? {});
      const length = Math.max(keys.length, values.length) * 2 + 1;
      return Array.from({ length }, (_, index) => ({
        [keys[index % keys.length] ?? ""]: values[index % values.length],
      }));
    },
  };
  return [type].flat().flatMap((one) => byType[one]?.() ?? []);
}

export type Change = readonly [path: string, value: unknown];

/** Every path, with its possible values. Helm takes `null` as the removal of a default. */
function settingsOf({ properties = {}, required = [] }: Manifest, prefix: string): (readonly [string, unknown[]])[] {
  return Object.entries<Manifest>(properties).flatMap(([name, own]) => {
    const path = `${prefix}${name}`;
    const schema = path === "sidecar" ? libraryValues : own;
    const values = [
      ...(schema.properties ? [] : candidatesFor(schema, path)),
      ...(required.includes(name) ? [] : [null]),
    ];
    return [
      ...(values.length > 0 && name !== "global" ? [[path, values] as const] : []),
      ...settingsOf(schema, `${path}.`),
    ];
  });
}

const SETTINGS = settingsOf(chartValues, "");

export const anyChanges: fc.Arbitrary<Change[]> = fc.array(
  fc
    .constantFrom(...SETTINGS)
    .chain(([path, values]) => fc.constantFrom(...values).map((value): Change => [path, value])),
  { minLength: 12, maxLength: 24 },
);

export function withChanges(base: object, changes: readonly Change[]): Manifest {
  const values: Manifest = structuredClone(base);
  for (const [path, value] of changes) {
    const names = path.split(".");
    const parent = names.slice(0, -1).reduce((inner, name) => (inner[name] ??= {}), values);
    parent[names.at(-1) ?? ""] = structuredClone(value);
  }
  return values;
}
