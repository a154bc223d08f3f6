/** Opens the socket for `pg`, which can neither fall back from TLS nor require channel binding. */
import { once } from "node:events";
import { createConnection, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls, TLSSocket } from "node:tls";
import type { PostgresHost } from "../../config/postgres/url.ts";
import { NoResponse, Rejection } from "./errors.ts";

const SSL_REQUEST = Buffer.from("0000000804d2162f", "hex");
/** The first bytes of the server's messages. */
const AUTHENTICATION = 0x52;
const ERROR = 0x45;
const NOTICE = 0x4e;
/** The codes of authentication messages. */
const OK = 0;
const SASL = 10;
const SASL_CONTINUE = 11;
const SASL_FINAL = 12;
const BOUND_SCRAM = "SCRAM-SHA-256-PLUS";

/** The server does not offer TLS. */
export class NoTls extends Rejection {}

/** `pg` calls `connect` on the socket that it is given, which then only reports that it is connected. */
export async function openSocket(
  { host, port }: PostgresHost,
  tls: ConnectionOptions | undefined,
  signal: AbortSignal,
) {
  const plain = host.startsWith("/") ? createConnection(`${host}/.s.PGSQL.${port}`) : createConnection(port, host);
  let socket = plain.on("error", () => {}); // `once` reports it, and later `pg` does
  try {
    await once(plain, "connect", { signal });
    if (tls !== undefined) {
      plain.write(SSL_REQUEST);
      const [reply] = await Promise.race([once(plain, "data", { signal }), once(plain, "close")]);
      if (String(reply) === "N")
        throw new NoTls("the server has no TLS: enable TLS on the server, or set sslmode=prefer");
      // A byte after the S would not be encrypted.
      if (String(reply) !== "S") throw new NoResponse("the server rejected the connection before the TLS handshake");
      socket = connectTls({ ...tls, socket: plain }).on("error", () => {});
      await once(socket, "secureConnect", { signal });
    }
  } catch (error) {
    socket.destroy();
    throw error;
  }
  const connect = () => {
    process.nextTick(() => socket.emit("connect"));
    return socket;
  };
  return Object.assign(socket, { connect });
}

/**
 * Closes the socket as soon as the server's messages are not those of a SCRAM login with channel binding, so that `pg`
 * cannot respond to them. Call it before `pg` reads the socket.
 */
export function requireChannelBinding(socket: Socket): void {
  const expected = [SASL, SASL_CONTINUE, SASL_FINAL, OK];
  let unread = Buffer.alloc(0);
  const isExpected = (message: Buffer) => {
    if (message[0] !== AUTHENTICATION || message.length < 9) return false;
    const code = message.readUInt32BE(5);
    const isBound = socket instanceof TLSSocket && message.toString("latin1", 9).split("\0").includes(BOUND_SCRAM);
    return code === expected.shift() && (code !== SASL || isBound);
  };
  const read = (bytes: Buffer) => {
    unread = Buffer.concat([unread, bytes]);
    while (expected.length > 0 && unread.length >= 5 && unread.length > unread.readUInt32BE(1)) {
      const message = unread.subarray(0, 1 + unread.readUInt32BE(1));
      unread = unread.subarray(message.length);
      if (message[0] === ERROR || message[0] === NOTICE || isExpected(message)) continue;
      const fix = "enable TLS on it, or remove channel_binding";
      socket.destroy(new Rejection(`the server offers no SCRAM login with channel binding: ${fix}`));
      return;
    }
    if (expected.length === 0) socket.off("data", read);
  };
  socket.on("data", read);
}
