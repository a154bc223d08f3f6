/** An HTTP client and server that write exactly the bytes and pieces that a test gives them. */
import { once } from "node:events";
import { createServer, type IncomingMessage, request } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { onTestFinished } from "vitest";

export type Header = readonly [name: string, value: string];

export interface Message {
  /** The request line or status line. */
  readonly line: string;
  /** Each character is one byte. */
  readonly headers: readonly Header[];
  readonly body: Buffer;
  /** `close` is for responses only. */
  readonly framing: "length" | "chunked" | "close";
  /** Where the framing header stands among the others, from 0 to 1. */
  readonly framingAt: number;
  /** Where the body is split into writes, from 0 to 1. */
  readonly splits: readonly number[];
}

export function message(line: string, more: Partial<Message> = {}): Message {
  return { line, headers: [], body: Buffer.alloc(0), framing: "length", framingAt: 0, splits: [], ...more };
}

/** Returns the head, and the writes that follow it. */
export function encode({ line, headers, body, framing, framingAt, splits }: Message): [Buffer, ...Buffer[]] {
  const framings = {
    length: ["Content-Length", String(body.length)],
    chunked: ["Transfer-Encoding", "chunked"],
    close: ["Connection", "close"],
  } as const;
  const all = headers.toSpliced(Math.round(framingAt * headers.length), 0, framings[framing]);
  const head = Buffer.from(`${[line, ...all.map((one) => one.join(": "))].join("\r\n")}\r\n\r\n`, "latin1");
  const ends = [...splits.map((at) => Math.floor(at * body.length)), body.length].sort((a, b) => a - b);
  const pieces = ends.map((end, n) => body.subarray(ends[n - 1] ?? 0, end)).filter(({ length }) => length > 0);
  if (framing !== "chunked") return [head, ...pieces];
  const chunkOf = (piece: Buffer) =>
    Buffer.concat([Buffer.from(`${piece.length.toString(16)}\r\n`), piece, Buffer.from("\r\n")]);
  return [head, ...[...pieces, Buffer.alloc(0)].map(chunkOf)];
}

/** Lets the receiver read each piece before the next is written. Rejects if a write fails. */
export async function writePieces(socket: Socket, pieces: readonly Buffer[]): Promise<void> {
  for (const piece of pieces) {
    await new Promise((resolve, reject) => socket.write(piece, (error) => (error ? reject(error) : resolve(0))));
    await nextTurn();
    await nextTurn();
  }
}

export function connectTo(address: string): Socket {
  const socket = connect({ host: "127.0.0.1", port: Number(address.split(":")[1]), noDelay: true });
  return socket.on("error", () => {});
}

/** Resolves when the headers of the next response have arrived. */
export async function responseOn(socket: Socket): Promise<IncomingMessage> {
  const reading = new Duplex({ read() {}, write: (_piece, _encoding, done) => done() });
  socket.on("data", (piece) => reading.push(piece)).on("close", () => reading.push(null));
  const sent = request({ createConnection: () => reading, method: "POST" });
  sent.maxHeadersCount = 0;
  return (await once(sent.end(), "response"))[0];
}

/** Like most clients, it finishes its upload before it reads the response. */
export async function exchange(address: string, pieces: readonly Buffer[], onHeaders = () => {}) {
  const socket = connectTo(address);
  try {
    const received = responseOn(socket).then(async (response) => {
      onHeaders();
      const { statusCode: status, statusMessage: reason, rawHeaders, headers } = response;
      return { status, reason, rawHeaders, headers, body: await buffer(response) };
    });
    return (await Promise.all([received, writePieces(socket, pieces)]))[0];
  } finally {
    socket.destroy();
  }
}

/** A server that parses requests, and leaves it to `respond` to read their bodies and write to their sockets. */
export async function rawUpstream(respond: (request: IncomingMessage) => unknown) {
  const server = createServer(respond).on("checkContinue", respond).listen(0, "127.0.0.1");
  server.maxHeadersCount = 0;
  server.on("clientError", (_, socket) => socket.destroy());
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return { server, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}
