import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decidePod } from "../../../src/injector/decide.ts";
import { readTemplate } from "../../../src/injector/template.ts";
import { anyPod } from "./any-pod.ts";
import { apply, type Json } from "./apply.ts";

const template = readTemplate(readFileSync(new URL("./sidecar.json", import.meta.url), "utf8"));
const RUNS = { numRuns: 1000, ...(process.env.ONCEWARD_SEED && { seed: Number(process.env.ONCEWARD_SEED) }) };

/** Removes everything that injection added. */
function without(pod: Json, given: Json): Json {
  const rest = structuredClone(pod);
  const drop = (list: Json[], names: RegExp, before: Json[] | null | undefined) =>
    list.filter(({ name }) => !names.test(name) || before?.some((one) => one.name === name));
  const { spec, metadata } = rest;
  for (const map of ["labels", "annotations"]) {
    for (const name of [
      "onceward.dev/sidecar",
      "onceward.dev/status",
      "onceward.dev/warnings",
      "kubectl.kubernetes.io/default-container",
    ]) {
      if (given.metadata?.[map]?.[name] === undefined) delete metadata[map]?.[name];
    }
  }
  for (const list of ["containers", "initContainers"]) {
    if (spec[list]) spec[list] = drop(spec[list], /^onceward$/, given.spec[list]);
  }
  if (spec.volumes) spec.volumes = drop(spec.volumes, /^onceward-/, given.spec.volumes);
  const others = given.spec.initContainers ?? [];
  const pairs = [
    ...spec.containers.map((one: Json) => [one, given.spec.containers.find(({ name }: Json) => name === one.name)]),
    ...(spec.initContainers ?? []).map((one: Json) => [one, others.find(({ name }: Json) => name === one.name)]),
  ];
  for (const [container, before] of pairs) {
    if (container.env) container.env = drop(container.env, /^ONCEWARD_ADDRESS$/, before.env);
    if (container.volumeMounts)
      container.volumeMounts = drop(container.volumeMounts, /^onceward-/, before.volumeMounts);
  }
  return rest;
}

/** Treats empty and missing lists and maps as equal, as Kubernetes does. */
function plain(value: Json, isOurs = true): Json {
  if (Array.isArray(value)) return value.map((one) => plain(one));
  if (typeof value !== "object" || value === null) return value;
  const may = /^(labels|annotations|initContainers|volumes|env|volumeMounts|metadata)$/;
  const isEmpty = (one: Json) => one === null || one === undefined || Object.keys(one).length === 0;
  const kept = Object.entries(value).filter(([name, one]) => !(isOurs && may.test(name) && isEmpty(one)));
  const inner = kept.map(([name, one]) => [name, plain(one)]);
  return Object.fromEntries(inner.filter(([name, one]) => !(may.test(String(name)) && isEmpty(one))));
}

describe("any pod at all", () => {
  it("is given one sidecar, or refused, and nothing else of it changes", async () => {
    const kinds = new Map<string, number>();
    const holds = (given: Json) => {
      const before = JSON.stringify(given);
      const decision = decidePod(given, template);
      kinds.set(decision.kind, (kinds.get(decision.kind) ?? 0) + 1);
      expect(JSON.stringify(given)).toBe(before);
      if (decision.kind !== "inject") return;
      const injected = apply(given, decision.patch);
      const { initContainers, containers } = injected.spec;
      const all = [...(initContainers ?? []), ...containers];
      expect(all.filter(({ name }: Json) => name === "onceward")).toHaveLength(1);
      expect(plain(without(injected, given))).toEqual(plain(given));
      expect(decidePod(injected, template)).toMatchObject({ kind: "leave", why: "injected already" });
    };
    await fc.assert(fc.property(anyPod, holds), RUNS);
    // A run with few injected or refused pods would prove little.
    expect(kinds.get("inject")).toBeGreaterThan(300);
    expect(kinds.get("refuse")).toBeGreaterThan(10);
    expect(kinds.get("leave")).toBeGreaterThan(10);
  });

  it("may be anything else in the world: nobody falls over it", async () => {
    const holds = (given: unknown) => {
      expect(["inject", "leave", "refuse", "mend"]).toContain(decidePod(given, template).kind);
    };
    await fc.assert(fc.property(fc.anything(), holds), RUNS);
    const strange = fc.record({ metadata: fc.anything(), spec: fc.record({ containers: fc.anything() }) });
    await fc.assert(fc.property(strange, holds), RUNS);
  });
});
