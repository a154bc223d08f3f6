/** The RPCs of one request and one answer by their paths, each with what reads and writes its messages. */
import { isUtf8 } from "node:buffer";
import { METHODS } from "../../api/gen/messages.ts";
import { OncewardError } from "../../base/errors.ts";
import type { Rpc } from "../../service/call.ts";
import { RPCS, type StreamRpc } from "../../service/rpcs.ts";
import { grpcMethods, type ServiceName } from "../grpc/methods.ts";
import { readJsonMessage } from "./json-reader.ts";
import { toJson } from "./json-writer.ts";

/** A way to write messages down. */
export interface Format {
  /** @throws {OncewardError} INVALID_ARGUMENT when the body is no such message. */
  read(body: Buffer): object;
  write(message: object): string | Buffer;
}

export interface Route {
  readonly path: string;
  readonly rpc: Rpc<object, object>;
  /** By content type. */
  readonly formats: ReadonlyMap<string, Format>;
}

export const ROUTES: ReadonlyMap<string, Route> = new Map(
  Object.entries(RPCS).flatMap(([service, rpcs]) =>
    Object.entries(rpcs as Readonly<Record<string, Rpc<object, object> | StreamRpc>>).flatMap(([name, rpc]) => {
      if ("stream" in rpc) return [];
      const path = `/onceward.v1.${service}/${name}`;
      const formats = new Map([
        ["application/json", jsonOf(path.slice(1))],
        ["application/proto", protobufOf(service as ServiceName, name)],
      ]);
      return [[path, { path, rpc, formats }]];
    }),
  ),
);

function jsonOf(method: string): Format {
  const { request = "", response = "" } = METHODS[method] ?? {};
  return {
    read(body) {
      if (isUtf8(body)) return readJsonMessage(request, body);
      throw new OncewardError("INVALID_ARGUMENT", "the body is not valid UTF-8: encode it as UTF-8");
    },
    // The line's end is for whoever reads it in a terminal.
    write: (message) => `${JSON.stringify(toJson(response, message))}\n`,
  };
}

/** What gRPC reads and writes. */
function protobufOf(service: ServiceName, name: string): Format {
  const method = grpcMethods(service, [name])[name];
  if (method === undefined) throw new Error(`there is no method ${service}/${name}`);
  return {
    read(body) {
      try {
        return method.requestDeserialize(body);
      } catch (cause) {
        throw new OncewardError("INVALID_ARGUMENT", `the body is not a valid protobuf request for ${name}`, { cause });
      }
    },
    write: (message) => method.responseSerialize(message),
  };
}
