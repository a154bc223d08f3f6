import { connect, type Server } from "node:net";
import { createServer } from "node:tls";
import { CERTIFICATE, KEY } from "./certificates.ts";

export interface TlsFront {
  readonly port: number;
  close(): void;
}

/** Ends TLS on that host, as a proxy does, and hands on what is in it to `target`, an address as `host:port`. */
export async function openTlsFront(host: string, target: string): Promise<TlsFront> {
  const to = new URL(`tcp://${target}`);
  const server: Server = createServer({ cert: CERTIFICATE, key: KEY, ALPNProtocols: ["h2"] }, (near) => {
    const far = connect(Number(to.port), to.hostname);
    near.on("error", () => far.destroy()).on("close", () => far.destroy());
    far.on("error", () => near.destroy()).on("close", () => near.destroy());
    near.pipe(far).pipe(near);
  });
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  const bound = server.address();
  return { port: typeof bound === "object" ? (bound?.port ?? 0) : 0, close: () => server.close() };
}
