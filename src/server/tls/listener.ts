import { constants } from "node:crypto";
import { createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer, type SecureContextOptions, type TLSSocket } from "node:tls";
import { systemClock } from "../../base/clock.ts";
import { runAfter, runAt } from "../../base/wait.ts";
import type { Access } from "../../service/access/access.ts";
import type { PeerCertificate } from "../../service/access/authenticate.ts";
import type { AccessFiles } from "../../service/access/files.ts";
import { listenWith } from "../listen.ts";
import { socketPath } from "../listen-address.ts";
import { expiryOf, isSignedBy, type Peer, readPeer } from "./peer-certificate.ts";

/** How long a connection may stay open without a finished handshake, ms. Node's own timeout restarts at every byte. */
const HANDSHAKE_MS_MAX = 10_000;
/** The first byte of every TLS connection. */
const HANDSHAKE_RECORD = 0x16;

export const ONLY_TLS = "this listener accepts only TLS: use an https:// address";

interface Protocol {
  /** Its name in ALPN. */
  readonly name: "h2" | "http/1.1";
  serve(socket: TLSSocket): void;
  /** Responds with {@link ONLY_TLS} to a client without TLS, which would otherwise see only a reset. */
  rejectPlaintext(socket: Socket): void;
}

interface Connection {
  readonly socket: Socket;
  readonly acceptedAt: number;
  /** Cancels the timer that closes it: first the handshake timeout, then the expiry of the client certificate. */
  cancelTimeout: () => void;
  /** Undefined until the handshake has finished. */
  peer: Peer | undefined;
}

/** True if a listener at this address accepts only TLS. */
export function usesTls({ files }: Access, listen: string): boolean {
  return files?.keyPair !== undefined && socketPath(listen) === undefined;
}

/** Identifies a connection by its client's side, in the form of gRPC's `getPeer`. */
export function peerName({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress}:${remotePort}`;
}

/** Terminates TLS for the gRPC or the JSON server, with the current certificate and client CAs. */
export class TlsListener {
  readonly #access: Access;
  readonly #protocol: Protocol;
  readonly #connections = new Map<string, Connection>();
  readonly #tcp: Server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  readonly #tls: ReturnType<typeof createTlsServer>;

  constructor(access: Access, protocol: Protocol) {
    this.#access = access;
    this.#protocol = protocol;
    this.#tls = createTlsServer({
      ...contextOf(access.files),
      ALPNProtocols: [protocol.name],
      requestCert: access.files?.clientCas !== undefined,
      // A bad certificate fails the call instead of the handshake, so that the client learns why.
      rejectUnauthorized: false,
    });
    this.#tls.on("secureConnection", (socket) => this.#secured(socket));
    this.#tls.on("tlsClientError", (error: Error & { readonly reason?: string }) => {
      access.noteRejection("handshake", `the TLS handshake failed: ${error.reason ?? error.message}`);
    });
  }

  /** Resolves with the address, the port being the real one. */
  async listen(wanted: Parameters<typeof listenWith>[1]): Promise<string> {
    const address = await listenWith(this.#tcp, wanted);
    const stopWatching = this.#access.files?.onChange(() => this.#reload());
    this.#tcp.once("close", () => stopWatching?.());
    return address;
  }

  /** The client certificate of the connection with this {@link peerName}. */
  certificateOf(name: string): PeerCertificate | undefined {
    return this.#connections.get(name)?.peer?.certificate;
  }

  /** Stops accepting, and resolves when all connections have closed. Those still open after `drainMs` are aborted. */
  async close(drainMs: number): Promise<void> {
    const closed = new Promise((resolve) => this.#tcp.close(resolve));
    this.#disconnect(({ peer }) => peer === undefined);
    const cancel = runAfter(drainMs, () => this.#disconnect(() => true));
    await closed;
    cancel();
  }

  #accept(socket: Socket): void {
    const name = peerName(socket);
    // One client port can connect to two local addresses. The second must not inherit the certificate of the first.
    if (socket.remoteAddress === undefined || this.#connections.has(name)) return void socket.destroy();
    let isPlaintext = false;
    const cancelTimeout = runAfter(HANDSHAKE_MS_MAX, () => {
      const message = `the TLS handshake did not finish within ${HANDSHAKE_MS_MAX / 1000} s`;
      if (!isPlaintext) this.#access.noteRejection("handshake", message);
      socket.destroy();
    });
    const connection: Connection = { socket, acceptedAt: systemClock.now(), cancelTimeout, peer: undefined };
    this.#connections.set(name, connection);
    socket.on("error", () => socket.destroy());
    socket.once("close", () => {
      connection.cancelTimeout();
      this.#connections.delete(name);
    });
    socket.once("readable", () => {
      const start: Buffer | null = socket.read();
      // A TCP probe closes its connection without sending anything.
      if (start === null) return void socket.destroy();
      socket.unshift(start);
      isPlaintext = start[0] !== HANDSHAKE_RECORD;
      if (!isPlaintext) return void this.#tls.emit("connection", socket);
      this.#access.noteRejection("plaintext", ONLY_TLS);
      this.#protocol.rejectPlaintext(socket);
    });
  }

  #secured(socket: TLSSocket): void {
    const connection = this.#connections.get(peerName(socket));
    if (connection === undefined) return void socket.destroy();
    connection.cancelTimeout();
    connection.peer = readPeer(socket);
    const expiry = expiryOf(connection.peer.chain, connection.acceptedAt);
    if (expiry !== undefined) connection.cancelTimeout = runAt(expiry, () => connection.socket.destroy());
    // The CAs may have changed during the handshake.
    if (this.#isRevoked(connection)) socket.destroy();
    else this.#protocol.serve(socket);
  }

  /** A client whose CA was removed is disconnected. It reconnects with its new certificate, or is told the reason. */
  #reload(): void {
    this.#tls.setSecureContext(contextOf(this.#access.files));
    this.#disconnect((connection) => this.#isRevoked(connection));
  }

  #isRevoked({ peer }: Connection): boolean {
    return peer !== undefined && peer.chain.length > 0 && !isSignedBy(peer.chain, this.#access.files?.clientCas ?? []);
  }

  #disconnect(matches: (connection: Connection) => boolean): void {
    for (const connection of this.#connections.values()) if (matches(connection)) connection.socket.destroy();
  }
}

function contextOf(files: AccessFiles | undefined): SecureContextOptions {
  return {
    cert: files?.keyPair?.certificate,
    key: files?.keyPair?.key,
    ca: files?.clientCas?.map(String),
    minVersion: "TLSv1.2",
    // A resumed session would skip the verification of the client certificate.
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
  };
}
