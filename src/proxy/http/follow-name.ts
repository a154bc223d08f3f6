/** Moves a pool's connections to a name's new address. Under steady traffic they would otherwise never be replaced. */
import type { LookupAddress } from "node:dns";
import type { Agent, ClientRequestArgs } from "node:http";
import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { monotonicMs } from "../../base/clock.ts";
import { runAfter, timeOutAfter } from "../../base/wait.ts";
import { IDLE_MS_MAX } from "./agent.ts";
import { isSlow, lookUpInBackground } from "./lookup.ts";

/** How often a name is looked up while it has connections, ms. */
const RECHECK_MS = 30_000;
/** An address is gone only if this many answers lack it, because each may have only some of the addresses. */
const LOOKUPS = 32;
/** Time limit for a probe's connection and TLS handshake, ms. */
const PROBE_MS_MAX = 5000;
/**
 * How long a probe must stay open, ms. A TCP relay without a backend closes a connection only after accepting it, and
 * so does a TLS 1.3 server that rejects the client's certificate.
 */
const PROBE_OPEN_MS = 1000;
const LOCALHOST = /(^|\.)localhost\.?$/i;

type Addresses = readonly [LookupAddress, ...LookupAddress[]];

interface Move {
  readonly outdated: WeakSet<Socket>;
  /** The name's answers, each starting with an address that has passed a probe, and ending with the fallback. */
  readonly answers: readonly Addresses[];
}

/**
 * Closes a connection, between two requests, if the name no longer has its address and the new addresses have passed a
 * probe. No request on an open connection waits for the lookups or the probes, or fails with them.
 * @param tls returns the pool's current TLS options; undefined for plain HTTP
 */
export function followName(agent: Agent, { host, port }: ClientRequestArgs, tls?: () => ConnectionOptions): void {
  if (!host || isIP(host) !== 0 || LOCALHOST.test(host)) return;
  /** What the last check found, if the name has moved. */
  let move: Move | undefined;
  let replacements = 0;
  let replacesUntil = 0;
  let isWatching = false;

  const sockets = () => [agent.sockets, agent.freeSockets].flatMap(Object.values).flat();
  const check = (addresses: Addresses) => probe({ host, port: Number(port) }, tls?.(), addresses);
  const recheck = async () => {
    if (sockets().length === 0) {
      [isWatching, move] = [false, undefined];
      return;
    }
    move = await findMove(host, sockets(), check).catch(() => undefined);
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
    const answer = monotonicMs() < replacesUntil && move?.answers[replacements++ % move.answers.length];
    const replacing = answer ? { ...options, lookup: returning(answer) } : options;
    return createConnection.call(agent, replacing, done);
  };
}

/**
 * The replacements take the answers in turn, so they spread over the servers as new connections would. Nothing moves
 * while a probe fails, because the other servers would then get that share too.
 *
 * The old addresses are the fallback if a new server stops after its probe. Node gives every address but the last only
 * 500 ms to connect, so the fallback must accept connections, and a probe that reaches it has failed.
 * @param open the connections from before the lookups. A later one knows more about the name
 */
async function findMove(
  host: string,
  open: readonly Socket[],
  check: (addresses: Addresses) => Promise<Addresses | undefined>,
): Promise<Move | undefined> {
  if (await isSlow(host)) return undefined;
  const found: Addresses[] = [];
  while (found.length < LOOKUPS) {
    const [first, ...others] = await lookUpInBackground(host);
    if (first === undefined) return undefined;
    found.push([first, ...others]);
    if (outside(open, found.flat()).length === 0) return undefined;
  }
  const outdated = outside(open, found.flat());
  const [old, ...otherOld] = [...new Set(outdated.map((socket) => socket.remoteAddress))].map(addressOf);
  const fallback = (old && (await check([old, ...otherOld]))) ?? [];
  const probes = new Map<string, ReturnType<typeof check>>();
  const probed = found.map((addresses) => {
    const [{ address }] = addresses;
    if (!probes.has(address)) probes.set(address, check([...addresses, ...fallback]));
    return probes.get(address);
  });
  const isNew = (answer?: Addresses): answer is Addresses => answer !== undefined && !has(fallback, answer[0].address);
  const answers = await Promise.all(probed);
  return answers.every(isNew) ? { answers, outdated: new WeakSet(outdated) } : undefined;
}

function outside(sockets: readonly Socket[], addresses: readonly LookupAddress[]): Socket[] {
  return sockets.filter((socket) => !socket.destroyed && !socket.connecting && !has(addresses, socket.remoteAddress));
}

function has(addresses: readonly LookupAddress[], wanted: string | undefined): boolean {
  return addresses.some(({ address }) => address === wanted);
}

function addressOf(address = ""): LookupAddress {
  return { address, family: isIP(address) };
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
      const reached = addressOf(socket.remoteAddress);
      cancelTimer();
      cancelTimer = timeOutAfter(PROBE_OPEN_MS, () => {
        resolve([reached, ...addresses.filter(({ address }) => address !== reached.address)]);
        socket.destroy();
      });
    });
    const fail = () => {
      cancelTimer();
      resolve(undefined);
    };
    socket.on("error", fail).on("end", fail).on("close", fail).resume().unref();
  });
}
