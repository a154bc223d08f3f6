/**
 * Scenarios as they are written in YAML: what a client is asked to do, what it says to the sidecar, what comes of it.
 */
import { createHash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { casesOfShape, type Shape } from "./shapes.ts";

/** A message of the contract, by the field names of `proto/`; 64-bit numbers are text or bigint. */
export type Message = Readonly<Record<string, unknown>>;

/** What the sidecar does with one call. */
export type Answer =
  | "drop"
  | { readonly drop: bigint }
  | { readonly status: string; readonly reason?: string; readonly retry_after_ms?: bigint }
  | Message;

/** One call that the sidecar expects, by the name of its RPC, and what it answers. */
export interface Step {
  readonly expect: Readonly<Record<string, Message | "same">>;
  readonly answer: Answer;
}

/** What a client is asked to do: one of these, whose members the README lists. */
export const KINDS = ["once", "ask", "handle", "workflow", "http", "grpc"] as const;
/** A test must name the other kinds in addition: Go has no `consume`, and `group` and `lease` are not run in memory. */
type Kind = (typeof KINDS)[number] | "group" | "lease" | "consume";
type Call = { readonly [kind in Kind]?: Message };

/** What a call has where a scenario says nothing else. */
const DEFAULTS: Call = {
  http: { method: "POST", path: "/charges", scope: "alice", content_type: "text/plain", body: "", ambiguous: "hold" },
  grpc: { scope: "alice", ambiguous: "hold" },
};

export interface Scenario {
  readonly name: string;
  readonly calls: readonly Call[];
  readonly sidecar: readonly Step[];
  /** What each call comes to, in the order of the calls. */
  readonly results: readonly Message[];
}

/** A call with what it says to the sidecar, whose steps have its key. */
interface Case {
  readonly call: Call;
  readonly sidecar?: readonly Step[];
  readonly result: Message;
}

interface Written {
  readonly name: string;
  /** The clients that implement the scenario, if not all do. */
  readonly only?: readonly string[];
  readonly cases?: readonly Case[];
  readonly shapes?: readonly Shape[];
  readonly call?: Call;
  readonly calls?: readonly Call[];
  readonly sidecar?: readonly Step[];
  readonly result?: Message;
  readonly results?: readonly Message[];
  readonly fingerprints?: readonly Vector[];
}

/** A value to make a fingerprint of, and the bytes that have to come of it; without `payload` it has to be refused. */
interface Vector {
  readonly value: unknown;
  readonly payload?: string;
}

const FILLER = { tag: "!filler", resolve: (length: string) => "x".repeat(Number(length)) };
const PATTERN = { tag: "!pattern", resolve: (source: string) => new RegExp(`^(?:${source})$`) };
const REQUEST = { tag: "!request", resolve: (text: string) => btoa(text.replaceAll("\n", "\r\n")) };
const YAML: Parameters<typeof parse>[2] = { intAsBigInt: true, customTags: ["binary", FILLER, PATTERN, REQUEST] };
const FOLDER = fileURLToPath(new URL("../scenarios/", import.meta.url));

/** The scenarios whose calls are of these kinds, those of a file in their order. */
export function readScenarios(kinds: readonly Kind[] = ["once"], client = ""): readonly Scenario[] {
  return globSync("*.yaml", { cwd: FOLDER })
    .sort()
    .flatMap((file) => {
      const written: readonly Written[] = parse(readFileSync(join(FOLDER, file), "utf8"), YAML);
      return written.filter(({ only }) => only?.includes(client) ?? true).map(scenarioOf);
    })
    .filter(({ calls }) => calls.every((call) => kinds.some((kind) => kind in call)));
}

function scenarioOf(written: Written): Scenario {
  const { name, call, calls = call === undefined ? [] : [call], result, fingerprints } = written;
  if (fingerprints !== undefined) return ofVectors(name, fingerprints);
  if (written.cases !== undefined) return ofCases(name, written.cases);
  if (written.shapes !== undefined) return ofCases(name, written.shapes.flatMap(casesOfShape));
  const results = written.results ?? (result === undefined ? [] : [result]);
  return { name, calls: calls.map(withDefaults), sidecar: written.sidecar ?? [], results };
}

function withDefaults(call: Call): Call {
  const members = Object.entries(call).map(([kind, asked]) => [kind, { ...DEFAULTS[kind as Kind], ...asked }]);
  return Object.fromEntries(members);
}

function ofCases(name: string, cases: readonly Case[]): Scenario {
  const calls = cases.map(({ call }) => withDefaults(call));
  const sidecar = cases.flatMap(({ sidecar: steps = [] }, index) => {
    const key = recordKeyOf(calls[index] ?? {});
    return steps.map(({ expect, answer }) => {
      const withKey = Object.entries(expect).map(([rpc, message]) => [
        rpc,
        { address: { key }, ...(message as Message) },
      ]);
      return { expect: Object.fromEntries(withKey), answer };
    });
  });
  return { name, calls, sidecar, results: cases.map(({ result }) => result) };
}

/** The key that the sidecar is given: those of a middleware stand behind half of their scope's SHA-256. */
function recordKeyOf({ http, grpc, ...others }: Call): unknown {
  const scoped = http ?? grpc;
  if (scoped === undefined) return Object.values(others)[0]?.key;
  return `${createHash("sha256").update(String(scoped.scope)).digest("hex").slice(0, 32)}:${scoped.key}`;
}

/** One call for each vector, all at once. */
function ofVectors(name: string, vectors: readonly Vector[]): Scenario {
  const keyed = vectors.map((vector, index) => ({ ...vector, key: `vector-${index + 1}` }));
  const accepted = keyed.filter(({ payload }) => payload !== undefined);
  const record = { state: "SUCCEEDED", result: { body: '"done"', content_type: "application/json" } };
  return {
    name,
    calls: keyed.map(({ key, value }) => ({
      once: { operation: "charge", key, fingerprint: value, effect: { returns: "ran" } },
    })),
    sidecar: accepted.map(({ key, payload }) => ({
      expect: { begin: { address: { key }, fingerprint: { payload } } },
      answer: { outcome: "REPLAY", record },
    })),
    results: keyed.map(({ payload }) =>
      payload === undefined
        ? { error: "not_run", outcome: "REFUSED", effect_runs: 0n }
        : { returns: "done", effect_runs: 0n },
    ),
  };
}

/** TypeScript's own library does not know it yet. */
const { rawJSON } = JSON as typeof JSON & { rawJSON(text: string): unknown };

/** JSON with integers of any size written in full. */
export function toJson(value: unknown): string {
  return JSON.stringify(value, (_, member) => (typeof member === "bigint" ? rawJSON(String(member)) : member));
}
