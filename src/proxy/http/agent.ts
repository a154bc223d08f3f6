/** Pools of outgoing connections, on which a server may respond before it has read the whole request. */
import dns from "node:dns";
import type { Agent } from "node:http";
import type { LookupFunction } from "node:net";
import type { Duplex } from "node:stream";

/**
 * How long an idle connection stays available for reuse, ms. It is shorter than the default idle timeout of servers. If
 * a server closed a connection just as a request was sent on it, that request's outcome would be unknown.
 */
const IDLE_MS_MAX = 1000;

/** The callbacks that wait for each running lookup. */
const lookups = new Map<string, Parameters<LookupFunction>[2][]>();

/**
 * Runs one lookup per name at a time, and caches nothing. Node has two threads for all lookups and cannot cancel one,
 * so the connections to a name whose server is silent would otherwise delay every other name.
 */
const lookup: LookupFunction = (name, options, done) => {
  const key = JSON.stringify([name, options]);
  const running = lookups.get(key);
  if (running !== undefined) return void running.push(done);
  const waiting = [done];
  dns.lookup(name, options, (...result) => {
    lookups.delete(key);
    for (const callback of waiting) callback(...result);
  });
  lookups.set(key, waiting);
};

export const AGENT_OPTIONS = { keepAlive: true, maxFreeSockets: 1024, timeout: IDLE_MS_MAX, lookup } as const;

/** The errors of a write to a connection that the server has closed. */
const CLOSED: ReadonlySet<string | undefined> = new Set(["EPIPE", "ECONNRESET"]);

type WriteCallback = (error?: NodeJS.ErrnoException | null) => void;

/**
 * Makes an agent's connections keep reading after the server has stopped accepting the request's body. Otherwise Node
 * closes the socket at the failed write, and a 401 or 413 that has already arrived is lost. If the server sent no
 * response, the request still fails, at the next read.
 */
export function readAfterFailedWrites<Pool extends Agent>(agent: Pool): Pool {
  const failed = new WeakSet<Duplex>();
  const { createConnection, keepSocketAlive } = agent;
  agent.keepSocketAlive = (socket) => !failed.has(socket) && keepSocketAlive.call(agent, socket);
  agent.createConnection = (...args) => {
    const socket = createConnection.apply(agent, args);
    if (!socket) return socket;
    const ignoringClose =
      (done: WriteCallback): WriteCallback =>
      (error) => {
        if (!CLOSED.has(error?.code)) return done(error);
        failed.add(socket);
        done();
      };
    // These are the two methods that the stream API documents for implementing a Writable.
    const { _write: write, _writev: writev } = socket;
    socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, ignoringClose(done));
    socket._writev = (chunks, done) => writev?.call(socket, chunks, ignoringClose(done));
    return socket;
  };
  return agent;
}
