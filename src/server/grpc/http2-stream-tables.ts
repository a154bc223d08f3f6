import type { ServerHttp2Session } from "node:http2";
import type * as grpc from "@grpc/grpc-js";
import { HighChurnMap } from "../../base/high-churn-map.ts";
import { http2ListenersOf } from "./http2-listeners.ts";

/**
 * The Node major version whose `lib/internal/http2/core.js` the replacement tables below were written for. Other
 * versions may call methods that the replacements lack.
 */
const KNOWN_NODE = "26";

/** The private tables in which a Node HTTP/2 session keeps its streams. */
interface SessionState {
  streams: { readonly size: number };
  /** Streams that have no id yet. On a server, a stream is here only while it is being created. */
  pendingStreams: { readonly size: number };
}

/**
 * Replaces the `Map` and `Set` in which each HTTP/2 session of a server keeps its streams. They keep deleted entries,
 * and so finished calls, in memory until the next full garbage collection: see {@link HighChurnMap}. On another Node
 * version, or if a session's state has another shape, nothing is changed.
 */
export function useHighChurnTables(server: grpc.Server): void {
  if (process.versions.node.split(".")[0] !== KNOWN_NODE) return;
  for (const listener of http2ListenersOf(server)) listener.on("session", replaceStreamTables);
}

/** @returns whether the tables were found and replaced */
export function replaceStreamTables(session: ServerHttp2Session): boolean {
  const state = Object.getOwnPropertySymbols(session)
    .map((symbol): unknown => Reflect.get(session, symbol))
    .find(isEmptySessionState);
  if (state === undefined) return false;
  state.streams = new Streams();
  state.pendingStreams = new PendingStreams();
  return true;
}

/** True for the private state of a session that has no streams yet. */
function isEmptySessionState(value: unknown): value is SessionState {
  if (typeof value !== "object" || value === null) return false;
  const { streams, pendingStreams } = value as Partial<SessionState>; // both are checked below
  return streams?.size === 0 && pendingStreams?.size === 0;
}

class Streams extends HighChurnMap<number, object> {
  forEach(visit: (stream: object) => void): void {
    for (const stream of this.values()) visit(stream);
  }
}

/** The part of a `Set` that Node uses. */
class PendingStreams {
  #streams: readonly object[] = [];

  get size(): number {
    return this.#streams.length;
  }

  add(stream: object): void {
    this.#streams = [...this.#streams, stream];
  }

  delete(stream: object): void {
    this.#streams = this.#streams.filter((other) => other !== stream);
  }

  forEach(visit: (stream: object) => void): void {
    for (const stream of this.#streams) visit(stream);
  }
}
