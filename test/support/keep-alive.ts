import * as grpc from "@grpc/grpc-js";
import type { KeepAliveRequest } from "../../src/api/gen/onceward/v1/KeepAliveRequest.ts";
import type { KeepAliveResponse__Output } from "../../src/api/gen/onceward/v1/KeepAliveResponse.ts";
import type { CallOptions, Client } from "./grpc.ts";
import type { SessionEnd } from "./session.ts";

/** One KeepAlive, its answers kept in their order. */
export function openKeepAlive(client: Client, first: KeepAliveRequest, { metadata = {} }: CallOptions = {}) {
  const stream = client.leases.keepAlive(grpc.Metadata.fromHttp2Headers(metadata));
  const told: KeepAliveResponse__Output[] = [];
  const { promise: ended, resolve: end } = Promise.withResolvers<SessionEnd>();
  stream.on("data", (news: KeepAliveResponse__Output) => told.push(news));
  // The status says the same.
  stream.on("error", () => {});
  stream.on("status", ({ code, details, metadata: trailer }: grpc.StatusObject) => {
    end({ code: grpc.status[code], message: details, metadata: trailer });
  });
  stream.write(first);
  return {
    stream,
    told,
    ended,
    send: (request: KeepAliveRequest = {}) => void stream.write(request),
    halfClose: () => {
      stream.end();
      return ended;
    },
    cancel: () => stream.cancel(),
  };
}
