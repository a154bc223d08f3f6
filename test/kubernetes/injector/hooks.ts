/** Pods with hooks, and what the injector makes of them. */
import { readFileSync } from "node:fs";
import { decidePod } from "../../../src/injector/decide.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { apply, type Json } from "./apply.ts";
import { CHOSEN, pod } from "./pods.ts";

const template = readTemplate(readFileSync(new URL("./sidecar.json", import.meta.url), "utf8"));

export function guardedPod(annotations: Record<string, string> = {}, app: Json = {}): Json {
  const containers = [{ name: "app", image: "app:1", ports: [{ name: "http", containerPort: 8080 }], ...app }];
  return pod({ containers }, { ...CHOSEN, "onceward.dev/guarded-port": "http", ...annotations });
}

export function inject(given: Json): { readonly sidecar: Json; readonly warnings: readonly string[] } {
  const decision = decidePod(given, template);
  if (decision.kind !== "inject") throw new Error(JSON.stringify(decision));
  const { spec } = apply(given, decision.patch);
  const sidecar = [...(spec.initContainers ?? []), ...spec.containers].find(({ name }) => name === "onceward");
  return { sidecar, warnings: decision.warnings };
}

/** The command of the sidecar's preStop hook; empty if it has none. */
export function preStopOf(given: Json): string[] {
  return inject(given).sidecar.lifecycle?.preStop.exec.command ?? [];
}
