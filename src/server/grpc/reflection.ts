import { readFileSync } from "node:fs";
import type * as grpc from "@grpc/grpc-js";
import { invariant } from "../../base/assert.ts";
import { lazyRequire } from "../../base/lazy-require.ts";
import { lazyMethod } from "./lazy-method.ts";

/** The protobuf tag of a file in a FileDescriptorSet: field 1, length-delimited. */
const FILE_TAG = 0x0a;

/** Current tools call v1, and older ones v1alpha. */
const PATHS = ["v1", "v1alpha"].map((version) => `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`);

interface Method {
  readonly definition: grpc.MethodDefinition<object, object>;
  readonly handle: grpc.handleBidiStreamingCall<object, object>;
}

/**
 * Adds server reflection. The descriptors are loaded on the first request, because few sidecars get one, and loading
 * takes 15 MB and would add a tenth to the startup time. A shutdown does not wait for open reflection streams.
 */
export function addReflection(server: grpc.Server, stopping: AbortSignal): void {
  let loaded: ReadonlyMap<string, Method> | undefined;
  for (const path of PATHS) {
    const method = (): Method => {
      loaded ??= loadReflection();
      const found = loaded.get(path);
      invariant(found !== undefined, "the reflection package serves this path");
      return found;
    };
    const about = { path, requestStream: true, responseStream: true };
    const definition = lazyMethod(about, () => method().definition);
    server.addService(
      { ServerReflectionInfo: definition },
      {
        ServerReflectionInfo(call: Call) {
          const end = () => call.end();
          stopping.addEventListener("abort", end, { once: true });
          call.on("cancelled", () => stopping.removeEventListener("abort", end));
          method().handle(call);
        },
      },
    );
  }
}

type Call = grpc.ServerDuplexStream<object, object>;

/**
 * Uses the descriptors in `onceward.binpb`. Those that @grpc/proto-loader builds lack their imports, so tools such as
 * grpcurl would find no service in them.
 */
function loadReflection(): ReadonlyMap<string, Method> {
  const { ReflectionService } = lazyRequire("@grpc/reflection") as typeof import("@grpc/reflection");
  const bytes = readFileSync(new URL("../../../proto/onceward.binpb", import.meta.url));
  const methods = new Map<string, Method>();
  // The package expects proto-loader's result, but reads only the descriptors in it.
  new ReflectionService({ all: { fileDescriptorProtos: splitDescriptorSet(bytes) } } as never).addToServer({
    addService(service, implementation) {
      for (const [name, definition] of Object.entries(service)) {
        const handle = implementation[name] as Method["handle"]; // its only method is a bidirectional stream
        methods.set(definition.path, { definition, handle });
      }
    },
  });
  return methods;
}

/** Splits an encoded FileDescriptorSet into its encoded files. */
function splitDescriptorSet(bytes: Buffer): Buffer[] {
  const files: Buffer[] = [];
  let offset = 0;
  while (offset < bytes.length) {
    if (bytes[offset] !== FILE_TAG) throw new Error("proto/onceward.binpb is no descriptor set");
    let length = 0;
    let shift = 0;
    for (let more = true; more; shift += 7) {
      const byte = bytes.readUInt8(++offset);
      length += (byte & 0x7f) * 2 ** shift;
      more = byte >= 0x80;
    }
    files.push(bytes.subarray(offset + 1, offset + 1 + length));
    offset += 1 + length;
  }
  return files;
}
