/** TLS in front of the provider. A test chooses the certificate, and can corrupt open connections. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { createSecureContext, type SecureContext, TLSSocket } from "node:tls";
import type { Identity } from "../../support/certificates.ts";

/** A record of application data that no key decrypts. */
const BAD_RECORD = Buffer.concat([Buffer.of(23, 3, 3, 0, 32), Buffer.alloc(32)]);

export async function startProviderTls(providerUrl: string) {
  const sockets: Socket[] = [];
  let secureContext: SecureContext | undefined;
  const server = createServer((socket) => {
    sockets.push(socket);
    // TLS runs on a separate stream, so that `corrupt` can still write to the socket.
    const secure = new TLSSocket(Duplex.fromWeb(Duplex.toWeb(socket)), {
      isServer: true,
      secureContext,
    });
    const plain = connect(Number(new URL(providerUrl).port), "127.0.0.1");
    const streams = [socket, secure, plain];
    const destroy = () => {
      for (const stream of streams) stream.destroy();
    };
    for (const stream of streams) stream.on("error", destroy).on("close", destroy);
    secure.pipe(plain).pipe(secure);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `https://127.0.0.1:${(server.address() as { port: number }).port}`,
    handshakes: () => sockets.length,
    present({ certificate: cert, privateKey: key }: Identity): void {
      secureContext = createSecureContext({ cert, key });
    },
    corrupt(): void {
      for (const socket of sockets) socket.write(BAD_RECORD);
    },
    close(): void {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
