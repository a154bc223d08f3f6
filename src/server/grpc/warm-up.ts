/**
 * A rejected HTTP/2 stream has another hidden class than a served one. If V8 first sees it when an overload starts, it
 * recompiles Node's stream code just when CPU is short. So a few calls are rejected early, on an in-memory connection.
 */
import { duplexPair } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import * as grpc from "@grpc/grpc-js";

/** The `:authority` of these calls. */
export const WARM_UP_HOST = "warm-up.invalid";
/** V8 collects type feedback only after a function has run several times. */
const CALLS = 32;

const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const FRAME = { data: 0, headers: 1, settings: 4 } as const;
const FLAG = { none: 0, endStream: 1, endHeaders: 4 } as const;
const EMPTY_MESSAGE = "\0\0\0\0\0";

/** Sends empty calls to `path`. Node's HTTP/2 client is not used, because its streams would add further classes. */
export async function sendWarmUpCalls(server: grpc.Server, path: string): Promise<void> {
  const fields = {
    ...{ ":method": "POST", ":scheme": "http", ":path": path, ":authority": WARM_UP_HOST },
    "content-type": "application/grpc",
  };
  const headers = Object.entries(fields).map(([name, value]) => `\0${literal(name)}${literal(value)}`);
  const forEachCall = (type: number, flags: number, payload: string) =>
    Array.from({ length: CALLS }, (_, n) => frame(type, flags, 2 * n + 1, payload)).join("");
  const [client, connection] = duplexPair();
  const injector = server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
  injector.injectConnection(connection);
  // The server ends the connection early if it stops.
  client.on("error", () => {}).resume();
  // As on a socket, each call is rejected before its message arrives.
  const writes = [
    PREFACE + frame(FRAME.settings, FLAG.none, 0, ""),
    forEachCall(FRAME.headers, FLAG.endHeaders, headers.join("")),
    forEachCall(FRAME.data, FLAG.endStream, EMPTY_MESSAGE),
  ];
  for (const bytes of writes) {
    client.write(bytes, "latin1");
    await nextTurn();
  }
  connection.destroy();
  injector.destroy();
}

/** An HPACK string of under 127 bytes. */
function literal(text: string): string {
  return String.fromCharCode(text.length) + text;
}

/** A frame whose length and stream id are under 256. */
function frame(type: number, flags: number, id: number, payload: string): string {
  return String.fromCharCode(0, 0, payload.length, type, flags, 0, 0, 0, id) + payload;
}
