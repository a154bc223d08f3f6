/** Any message of the contract, and how proto-loader reads and writes it. */
import { loadPackageDefinition } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import * as fc from "fast-check";
import { protoPath } from "grpc-health-check";
import type { Field } from "../../src/api/contract-tables.ts";
import { MESSAGES } from "../../src/api/gen/messages.ts";
import { protos } from "./protos.ts";

const SCALARS: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  string: fc.string({ unit: "grapheme", maxLength: 150 }),
  bytes: fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
  bool: fc.boolean(),
  int32: fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }),
  uint32: fc.oneof(fc.nat(300), fc.integer({ min: 0, max: 2 ** 32 - 1 })),
  int64: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String),
  uint64: fc.oneof(fc.bigInt(0n, 300n), fc.bigInt(0n, 2n ** 64n - 1n)).map(String),
};

/** Any message of a type, as it would be written: fields may be missing, and one member of a oneof is there at most. */
export function anyMessage(type: string): fc.Arbitrary<object> {
  const table = MESSAGES[type] ?? [];
  const fields = table.map((field): [string, fc.Arbitrary<unknown>] => [field.name, anyValueOf(field)]);
  const several = fc.record(Object.fromEntries(fields), { requiredKeys: [] });
  return several.map((message) => {
    const taken = new Set<string>();
    for (const { name, oneof } of table) {
      if (oneof === undefined || !(name in message)) continue;
      if (taken.has(oneof)) delete message[name];
      taken.add(oneof);
    }
    return message;
  });
}

function anyValueOf({ type, is }: Field): fc.Arbitrary<unknown> {
  if (is === "map") return fc.dictionary(fc.string(), fc.string(), { maxKeys: 4 });
  const one = typeof type === "string" ? (SCALARS[type] ?? anyMessage(type)) : fc.constantFrom(...type);
  return is === "repeated" ? fc.array(one, { maxLength: 4 }) : one;
}

interface LoadedMessage {
  serialize(message: object): Buffer;
  deserialize(bytes: Buffer): object;
}

const standard = loadPackageDefinition(loadSync(protoPath, { enums: String, defaults: true }));

/** The type of a message as proto-loader reads and writes it. */
export function loadedMessage(type: string): LoadedMessage {
  const files: unknown = type.startsWith("grpc.") ? standard : protos();
  const found = type.split(".").reduce((within, name) => (within as Record<string, unknown>)[name], files);
  return found as LoadedMessage;
}
