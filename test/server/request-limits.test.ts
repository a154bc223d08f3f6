/** What the decoders keep of a request's lists and maps. */
import { expect, it } from "vitest";
import { MESSAGES, METHODS } from "../../src/api/gen/messages.ts";
import { keptItems } from "../../src/api/list-limits.ts";
import { MAP_NAMES_MAX } from "../../src/api/protobuf-reader.ts";
import { METADATA_BYTES_MAX } from "../../src/base/limits.ts";

it("every list of every request has a limit", () => {
  const types = new Set(Object.values(METHODS).map(({ request }) => request));
  const unlimited: string[] = [];
  // The loop also visits the types that it adds.
  for (const message of types) {
    for (const { name, type, is } of MESSAGES[message] ?? []) {
      if (typeof type === "string" && type in MESSAGES) types.add(type);
      if (is === "repeated" && keptItems(message, name) === Infinity) unlimited.push(`${message}.${name}`);
    }
  }
  expect([types.has("onceward.v1.Result"), unlimited]).toEqual([true, []]);
});

it("a map that was cut exceeds the limit of metadata, even with one empty name and no values", () => {
  expect(MAP_NAMES_MAX - 1).toBeGreaterThan(METADATA_BYTES_MAX);
});
