/** Tunes HTTP/2 for bursts of many waiting unary calls. This applies to all HTTP/2 servers of the process. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Http2Session, ServerHttp2Stream } from "node:http2";

/**
 * The flow-control window of a connection. The default lets a caller send only 64 kB per turn of the event loop. In an
 * overload, calls would then queue up in the caller, where the sidecar can neither reject Begins nor serve Completes
 * first. The windows of the individual HTTP/2 streams are not changed.
 */
const WINDOW_BYTES = 2 * 1024 * 1024;
/**
 * This diagnostics channel gives access to the HTTP/2 sessions. grpc-js hides them, and has no option for the window.
 */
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
 * Removes the listeners through which a closed stream keeps its gRPC call in memory. Node holds a closed stream until
 * the end of the event-loop turn, and one turn can read 20,000 calls. Freeing the calls earlier halves the time spent
 * on garbage collection in such a turn.
 */
function releaseCall(this: ServerHttp2Stream): void {
  this.removeAllListeners("data").removeAllListeners("end");
}
