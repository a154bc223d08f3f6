import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import * as grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import type { ProtoGrpcType as AdminProtos } from "../../src/api/gen/admin.ts";
import type { ProtoGrpcType as DetailProtos } from "../../src/api/gen/error_details.ts";
import type { ProtoGrpcType as IdempotencyProtos } from "../../src/api/gen/idempotency.ts";
import type { ProtoGrpcType as InboxProtos } from "../../src/api/gen/inbox.ts";
import type { ProtoGrpcType as LeaseProtos } from "../../src/api/gen/lease.ts";
import type { ProtoGrpcType as SequenceProtos } from "../../src/api/gen/sequence.ts";

/**
 * How messages look in JavaScript: 64-bit numbers are decimal strings, enums their bare names, absent scalars their
 * defaults. `scripts/generate.ts` makes the types with the same options.
 */
const LOADER_OPTIONS = { longs: String, enums: String, defaults: true, oneofs: true } as const;

const OURS = "onceward/v1/idempotency.proto";
const INCLUDE_DIRS = ["../../proto/", "../../node_modules/google-proto-files/"]
  .map((relative) => fileURLToPath(new URL(relative, import.meta.url)))
  .filter((directory) => existsSync(directory));

function load() {
  const ours = [OURS, ...["admin", "inbox", "lease", "sequence"].map((name) => `onceward/v1/${name}.proto`)];
  const files = [...ours, "google/rpc/status.proto", "google/rpc/error_details.proto"];
  const definition = loadSync(files, { ...LOADER_OPTIONS, includeDirs: INCLUDE_DIRS });
  // proto-loader's result is untyped; the generated types describe exactly these files under these options.
  return grpc.loadPackageDefinition(definition) as unknown as AdminProtos &
    IdempotencyProtos &
    InboxProtos &
    LeaseProtos &
    SequenceProtos &
    DetailProtos;
}

let loaded: ReturnType<typeof load> | undefined;

/**
 * The services and messages as proto-loader reads them from `proto/`, once a process. The product's own readers and
 * writers are compared with them.
 */
export function protos(): ReturnType<typeof load> {
  loaded ??= load();
  return loaded;
}
