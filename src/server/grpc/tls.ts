import { createServer, type ServerHttp2Stream } from "node:http2";
import * as grpc from "@grpc/grpc-js";
import type { Access } from "../../service/access/access.ts";
import { ONLY_TLS, TlsListener } from "../tls/listener.ts";

/** The gRPC error for a client that connects without TLS. */
const ONLY_TLS_RESPONSE = {
  ":status": 200,
  "content-type": "application/grpc",
  "grpc-status": grpc.status.UNAUTHENTICATED,
  "grpc-message": ONLY_TLS,
};

/**
 * A TLS listener that passes its connections to a gRPC server. grpc-js's own TLS is not used, because it cannot accept
 * a client with an invalid certificate in order to return an error that explains the problem.
 */
export function tlsListenerFor(injector: grpc.ConnectionInjector, access: Access): TlsListener {
  const plaintext = createServer();
  plaintext.on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", () => stream.destroy()).resume();
    if (!stream.closed) stream.respond(ONLY_TLS_RESPONSE, { endStream: true });
  });
  return new TlsListener(access, {
    name: "h2",
    serve: (socket) => injector.injectConnection(socket),
    rejectPlaintext: (socket) => plaintext.emit("connection", socket),
  });
}
