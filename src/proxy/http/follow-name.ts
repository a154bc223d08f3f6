/** Moves a pool's connections to a name's new address. Under steady traffic they would otherwise never be replaced. */
import type { LookupAddress } from "node:dns";
import type { Agent, ClientRequestArgs } from "node:http";
import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { monotonicMs } from "../../base/clock.ts";
import { runAfter } from "../../base/wait.ts";
import { IDLE_MS_MAX } from "./agent.ts";
import { lookUpInBackground } from "./lookup.ts";

/** How often a name is looked up while it has connections, ms. */
const RECHECK_MS = 30_000;
/** Time limit for a probe's connection and TLS handshake, ms. */
const PROBE_MS_MAX = 5000;
/**
 * How long a probe must stay open, ms. A TCP relay without a backend closes a connection only after accepting it, and
 * so does a TLS 1.3 server that rejects the client's certificate.
 */
const PROBE_OPEN_MS = 1000;
const LOCALHOST = /(^|\.)localhost\.?$/i;

type Addresses = readonly [LookupAddress, ...LookupAddress[]];

/**
 * Closes a connection, between two requests, if the name no longer has its address and a new address has passed a
 * probe. No request waits for the lookup or the probe, or fails with them.
 * @param tls returns the pool's current TLS options; undefined for plain HTTP
 */
export function followName(agent: Agent, { host, port }: ClientRequestArgs, tls?: () => ConnectionOptions): void {
  if (!host || isIP(host) !== 0 || LOCALHOST.test(host)) return;
  /** What the last check found, if the name has moved. The first address has passed the probe. */
  let move: { readonly addresses: Addresses; readonly outdated: WeakSet<Socket> } | undefined;
  let replacesUntil = 0;
  let isWatching = false;

  const sockets = () => [agent.sockets, agent.freeSockets].flatMap(Object.values).flat();
  const findMove = async () => {
    // A connection that opens later knows more about the name than this lookup.
    const open: Socket[] = sockets();
    const [first, ...others] = await lookUpInBackground(host);
    if (first === undefined || outside(open, [first, ...others]).length === 0) return undefined;
    const addresses = await probe({ host, port: Number(port) }, tls?.(), [first, ...others]);
    return addresses && { addresses, outdated: new WeakSet(outside(open, addresses)) };
  };
  const recheck = async () => {
    if (sockets().length === 0) {
      [isWatching, move] = [false, undefined];
      return;
    }
    move = await findMove().catch(() => undefined);
    runAfter(RECHECK_MS, () => void recheck());
  };

  const { createConnection, keepSocketAlive } = agent;
  agent.keepSocketAlive = (socket: Socket) => {
    if (!isWatching) runAfter(RECHECK_MS, () => void recheck());
    isWatching = true;
    if (!move?.outdated.has(socket)) return keepSocketAlive.call(agent, socket);
    replacesUntil = monotonicMs() + IDLE_MS_MAX;
    return false;
  };
  // A request that would have reused a closed connection needs no lookup, which could fail or return a dead address.
  agent.createConnection = (options, done) => {
    const known = move !== undefined && monotonicMs() < replacesUntil && { lookup: returning(move.addresses) };
    return createConnection.call(agent, known ? { ...options, ...known } : options, done);
  };
}

function outside(sockets: readonly Socket[], addresses: Addresses): Socket[] {
  const isListed = (socket: Socket) => addresses.some(({ address }) => address === socket.remoteAddress);
  return sockets.filter((socket) => !socket.destroyed && !socket.connecting && !isListed(socket));
}

function returning(addresses: Addresses): LookupFunction {
  const [{ address, family }] = addresses;
  return (_, { all }, done) => setImmediate(() => (all ? done(null, [...addresses]) : done(null, address, family)));
}

/** Connects as a request would, and sends nothing. Returns the addresses with the one that works first, if one does. */
function probe(
  server: { readonly host: string; readonly port: number },
  tls: ConnectionOptions | undefined,
  addresses: Addresses,
): Promise<Addresses | undefined> {
  return new Promise((resolve) => {
    const options = { ...server, lookup: returning(addresses) };
    const socket = tls ? connectTls({ ...tls, ...options, servername: server.host }) : connect(options);
    let cancelTimer = runAfter(PROBE_MS_MAX, () => socket.destroy());
    socket.once(tls ? "secureConnect" : "connect", () => {
      const { remoteAddress: address = "" } = socket;
      cancelTimer();
      cancelTimer = runAfter(PROBE_OPEN_MS, () => {
        resolve([{ address, family: isIP(address) }, ...addresses.filter((other) => other.address !== address)]);
        socket.destroy();
      });
    });
    const fail = () => {
      cancelTimer();
      resolve(undefined);
    };
    socket.on("error", fail).on("close", fail).resume().unref();
  });
}
