import type { ServerHttp2Session } from "node:http2";
import type * as grpc from "@grpc/grpc-js";
import { http2ListenersOf } from "./http2-listeners.ts";

/**
 * Keeps pings working on a connection that is closing gracefully and still has running calls. Node cancels pings on
 * such a connection, so grpc-js would consider the caller dead and end its calls, such as a lease's KeepAlive stream.
 */
export function pingWhileClosing(server: grpc.Server): void {
  for (const listener of http2ListenersOf(server)) listener.on("session", allowPingWhenClosed);
}

/** Makes `ping` work on a session that is closed but not yet destroyed. */
export function allowPingWhenClosed(session: ServerHttp2Session): void {
  const { ping } = session;
  const asOpen = Object.create(session, { closed: { value: false } });
  session.ping = (...given: unknown[]) => Reflect.apply(ping, asOpen, given);
}
