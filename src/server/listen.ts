/** Opening a listener: on an address that this machine has; where it cannot be had, with a word on what to do. */
import { existsSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { dirname } from "node:path";
import { hostAndPort, removeStaleSocket, socketPath } from "./listen-address.ts";

interface Wanted {
  /** `host:port` or `unix:/path`. */
  readonly listen: string;
  /** The variable that names the address. Errors mention it. */
  readonly setting: string;
}

/**
 * Binds by `bind`, which resolves with the port. Resolves with the address, the port being the real one. Rejects with
 * an error in one line that names the setting.
 */
export async function openListener(wanted: Wanted, bind: (address: string) => Promise<number>): Promise<string> {
  try {
    const address = await attainable(wanted.listen);
    await removeStaleSocket(address);
    const port = await bind(address);
    return socketPath(address) === undefined ? address.replace(/:\d+$/, `:${port}`) : address;
  } catch (cause) {
    throw new Error(whyNot(wanted, cause), { cause });
  }
}

/** The same for a server of Node's own. */
export function listenWith(server: Server, wanted: Wanted): Promise<string> {
  return openListener(wanted, async (address) => {
    const path = socketPath(address);
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      server.listen(path === undefined ? hostAndPort(address) : { path }, () => {
        server.off("error", reject);
        resolve();
      });
    });
    const bound = server.address();
    return typeof bound === "object" && bound !== null ? bound.port : 0;
  });
}

const EVERY_ADDRESS = "[::]:";

/** `[::]` takes what comes by IPv4 too. A machine without any IPv6 does not have it, and has `0.0.0.0`. */
async function attainable(listen: string): Promise<string> {
  if (!listen.startsWith(EVERY_ADDRESS) || (await hasIpv6())) return listen;
  return `0.0.0.0:${listen.slice(EVERY_ADDRESS.length)}`;
}

function hasIpv6(): Promise<boolean> {
  const probe = createServer();
  return new Promise((resolve) => {
    probe.once("error", ({ code }: NodeJS.ErrnoException) => resolve(code !== "EAFNOSUPPORT"));
    probe.listen({ host: "::", port: 0 }, () => probe.close(() => resolve(true)));
  });
}

/** What is wrong with a port and with a socket's path, by the system's code, and what mends it. */
const PORT_TROUBLE: Readonly<Record<string, (wanted: Wanted) => string>> = {
  EADDRINUSE: ({ listen, setting }) =>
    `another program listens on ${listen}: stop it, or set ${setting} to another port`,
  EADDRNOTAVAIL: ({ listen, setting }) =>
    `${listen} is not a local address: set ${setting} to a local address, such as 127.0.0.1`,
  EACCES: ({ listen, setting }) => `no permission to listen on ${listen}: set ${setting} to port 1024 or higher`,
  ENOTFOUND: ({ listen, setting }) =>
    `cannot resolve the host in ${listen}: set ${setting} to a local address, such as 127.0.0.1`,
};
const SOCKET_TROUBLE: Readonly<Record<string, (wanted: Wanted) => string>> = {
  EADDRINUSE: ({ listen, setting }) =>
    `another program listens on ${listen}, or the file exists: remove it, or set ${setting} to another path`,
  EACCES: ({ listen, setting }) =>
    `no permission to create ${listen}: make its directory writable, or set ${setting} to another path`,
  ENOENT: ({ listen, setting }) =>
    `the directory of ${listen} does not exist: create it, or set ${setting} to another path`,
  EINVAL: ({ listen, setting }) => `the path of ${listen} is too long for a socket: set ${setting} to a shorter one`,
};

/** gRPC has the system's code only in its words. */
function whyNot(wanted: Wanted, error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  const isUnnamed = /EAI_|Name resolution failed/.test(`${code} ${message}`);
  const said = isUnnamed ? "ENOTFOUND" : (code ?? /\bE[A-Z]{4,}\b/.exec(message)?.[0] ?? "");
  const path = socketPath(wanted.listen);
  // Node says EACCES where there is no folder, too.
  const known = said === "EACCES" && path !== undefined && !existsSync(dirname(path)) ? "ENOENT" : said;
  const trouble = path === undefined ? PORT_TROUBLE : SOCKET_TROUBLE;
  const { listen, setting } = wanted;
  return (
    trouble[known]?.(wanted) ?? `cannot listen on ${listen} (${known || "unknown"}): set ${setting} to another address`
  );
}
