/** The upper limit of a unary call: a gRPC server with the sidecar's runtime tuning that decodes and does nothing. */
import * as grpc from "@grpc/grpc-js";
import { MESSAGE_BYTES_MAX } from "../../src/base/limits.ts";
import { useHighChurnTables } from "../../src/server/grpc/http2-stream-tables.ts";
import { announce } from "./announce.ts";

const server = new grpc.Server({
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
  "grpc.max_send_message_length": MESSAGE_BYTES_MAX,
});
const unchanged = (bytes: Buffer): Buffer => bytes;
const echo: grpc.handleUnaryCall<Buffer, Buffer> = (call, callback) => callback(null, call.request);
server.register("/onceward.bench.EchoService/Echo", echo, unchanged, unchanged, "unary");
server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, port) => {
  if (error !== null) throw error;
  useHighChurnTables(server);
  announce(port);
});
