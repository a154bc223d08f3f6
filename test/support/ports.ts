/** For a server that restarts or cannot listen on port 0, and for an address at which nothing listens. */
import { createSocket } from "node:dgram";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { createServer } from "node:net";

/** Linux gives any unused port from here up to the next listener on port 0, or to an outgoing connection. */
const FIRST_SYSTEM_PORT = 32_768;
/** These are lower, and so are their Redis Cluster bus ports, 10000 higher. */
const FIRST_PORT = 11_000;
const PORT_COUNT = 10_000;

/** Processes start far apart, so that a port is rarely reused soon after its owner has exited. */
let next = process.pid * 101;

/**
 * Returns a port of 127.0.0.1 that belongs to this process until it exits, whether or not its server is running. The
 * reservation is the UDP port of the same number, which the kernel gives to one process at a time and
 * releases at its exit.
 */
export async function reservePort(): Promise<number> {
  for (let tried = 0; tried < PORT_COUNT; tried++) {
    const port = FIRST_PORT + (next++ % PORT_COUNT);
    try {
      await once(createSocket("udp4").bind(port, "127.0.0.1").unref(), "listening");
      const probe = createServer().listen(port, "127.0.0.1"); // an unrelated program may be using it
      await once(probe, "listening");
      await once(probe.close(), "close");
      return port;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
  }
  throw new Error(`all ${PORT_COUNT} ports from ${FIRST_PORT} are in use`);
}

/** {@link reservePort} as `host:port`. */
export async function reserveAddress(): Promise<string> {
  return `127.0.0.1:${await reservePort()}`;
}

/** Collects the system's ports that servers in this process ask for by number, until the result is called. */
export function watchUnreservedPorts(): () => number[] {
  const channel = "tracing:net.server.listen:asyncStart";
  const ports: number[] = [];
  const onListen = (message: unknown) => {
    const port = Number((message as { options: { port?: unknown } }).options.port);
    if (port >= FIRST_SYSTEM_PORT) ports.push(port);
  };
  subscribe(channel, onListen);
  return () => {
    unsubscribe(channel, onListen);
    return ports;
  };
}
