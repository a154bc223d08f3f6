/** Prepares HTTP/2 for a backlog of unary calls. This applies to all HTTP/2 servers of the process. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Http2Session, ServerHttp2Stream } from "node:http2";

/**
 * HTTP/2's default window lets a caller send 64 kB per turn of the event loop. In an overload, the backlog would build
 * up in the caller, where the sidecar cannot reject it and a Complete cannot overtake it. Each stream keeps its window.
 */
const WINDOW_BYTES = 2 * 1024 * 1024;
/** grpc-js has no option for the window, and does not expose its sessions. */
const CHANNEL = "http2.server.stream.created";

const widened = new WeakSet<Http2Session>();

export function prepareForBacklogs(): void {
  unsubscribe(CHANNEL, onStream);
  subscribe(CHANNEL, onStream);
}

function onStream(message: unknown): void {
  const { stream } = message as { readonly stream: ServerHttp2Stream }; // the shape that Node documents
  const { session } = stream.on("close", releaseCall);
  if (session === undefined || widened.has(session)) return;
  widened.add(session);
  session.setLocalWindowSize(WINDOW_BYTES);
}

/**
 * Node keeps a closed stream until the end of the turn, and one turn can read 20,000 calls. Without these listeners,
 * which no longer fire, the stream does not keep its call alive. That halves the garbage collection in such a turn.
 */
function releaseCall(this: ServerHttp2Stream): void {
  this.removeAllListeners("data").removeAllListeners("end");
}
