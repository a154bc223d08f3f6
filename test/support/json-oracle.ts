import assert from "node:assert";
import { type JsonPointer, valueAtPointer } from "../../src/base/json-pointer.ts";
import { RawJson } from "../../src/base/raw-json.ts";
import { parseJson } from "../../src/proxy/http/content.ts";

/** Throws unless reading in place finds what `JSON.parse` finds, as a whole and at each pointer. */
export function expectSameAsJsonParse(bytes: Buffer, pointers: readonly JsonPointer[]): void {
  const [raw, parsed] = [RawJson.of(bytes), parseJson(bytes.toString())];
  for (const pointer of [[], ...pointers]) {
    assert.deepStrictEqual(
      built(raw?.at(pointer)),
      valueAtPointer(parsed, pointer),
      `/${pointer.join("/")} of ${bytes}`,
    );
  }
}

function built(json: RawJson | undefined): unknown {
  if (json?.kind === "array") return Array.from(json.items(), built);
  if (json?.kind !== "object") return json?.scalar();
  return Object.fromEntries(json.properties().map(([name, value]) => [name, built(value)]));
}
