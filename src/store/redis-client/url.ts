/**
 * Parses the URL of a Redis: `redis://[user[:password]@]host[:port][/db]`, the same with `rediss://` for TLS, or
 * `redis+unix:///path[?db=n]` for a Unix socket (`redis+unix://user:password@localhost/path` if it wants a password;
 * the host has no meaning there).
 */
import { isIP } from "node:net";
import { type ConnectionOptions, checkServerIdentity } from "node:tls";
import type { RedisOptions } from "ioredis";
import { type AddressMap, reachableAddress } from "../../config/redis/address-map.ts";
import { formatHostPort, type HostPort, type SeedUrl } from "../../config/redis/seed-url.ts";

const DEFAULT_PORT = 6379;

export interface RedisEndpoint {
  readonly options: Pick<RedisOptions, "host" | "port" | "path" | "db" | "username" | "password"> & {
    readonly tls?: ConnectionOptions | undefined;
  };
  /** For people: host and port, or the socket's path; never a credential. */
  readonly address: string;
  /** The address as a cluster node or a sentinel announced it; absent if it was configured. */
  readonly announced?: string | undefined;
  /** Absent for the URL of a single Redis. */
  readonly family?: SeedUrl["family"];
  /** Present if the address changes with each failover. */
  readonly discovery?: Discovery;
}

/** Finds the master through sentinels. */
export interface Discovery {
  readonly masterName: string;
  readonly Connector: NonNullable<RedisOptions["Connector"]>;
  /** What is wrong with a sentinel; undefined = nothing. */
  readonly problem: { readonly message: string } | undefined;
  /** Why the start of a failover can be missed, with the fix; undefined if every sentinel's is heard. */
  readonly unheard: string | undefined;
  /** Call it before the first connection. */
  watchFailovers(listener: FailoverListener): void;
  close(): void;
}

export interface FailoverListener {
  /** A sentinel has started to replace a master that is still up. */
  started(): void;
  /** Another server is the master now. The connection to the old one is about to close. */
  switched(): void;
  /** The ACL of the sentinel at this address hides the start of a failover. */
  cannotListen(sentinel: string, fix: string): void;
}

/** @throws unless it has one of the forms above, which the configuration has checked before. */
export function parseRedisUrl(text: string): RedisEndpoint {
  const url = new URL(text);
  const login = {
    ...(url.username === "" ? {} : { username: decodeURIComponent(url.username) }),
    ...(url.password === "" ? {} : { password: decodeURIComponent(url.password) }),
  };
  switch (url.protocol) {
    case "redis+unix:": {
      const path = decodeURIComponent(url.pathname);
      return { options: { ...login, path, db: Number(url.searchParams.get("db") ?? 0) }, address: path };
    }
    case "redis:":
    case "rediss:": {
      const host = decodeURIComponent(url.hostname.replace(/^\[|\]$/g, ""));
      const port = url.port === "" ? DEFAULT_PORT : Number(url.port);
      // Servers choose their certificate by this name; an IP address is not allowed there.
      const tls = url.protocol === "rediss:" ? { tls: isIP(host) > 0 ? {} : { servername: host } } : {};
      const db = Number(url.pathname.slice(1) || 0);
      return { options: { ...login, ...tls, host, port, db }, address: `${url.hostname}:${port}` };
    }
    default:
      throw new Error(`not the URL of a Redis: ${url.protocol}`);
  }
}

/** The endpoint of a cluster node or a sentinel that the URL names. */
export function seedEndpoint(url: SeedUrl, seed: HostPort): RedisEndpoint {
  const tls = url.tls && { tls: tlsOptionsFor(url, seed.host) };
  return { options: { ...url.login, ...tls, ...seed, db: url.db }, address: formatHostPort(seed), family: url.family };
}

/** The endpoint of a master that was discovered. The address map changes where it is reached, but not its TLS name. */
export function announcedEndpoint(url: SeedUrl, announced: HostPort, map: AddressMap = []): RedisEndpoint {
  const reachable = reachableAddress(map, announced);
  const { options, address } = seedEndpoint(url, announced);
  return {
    family: url.family,
    options: { ...options, ...reachable },
    address: formatHostPort(reachable),
    announced: address,
  };
}

/** A certificate must be for the host's name. For an IP address, it may also be for the name of a seed. */
function tlsOptionsFor({ seeds }: SeedUrl, host: string): ConnectionOptions {
  if (isIP(host) === 0) return { servername: host };
  const names = seeds.map((seed) => seed.host).filter((name) => isIP(name) === 0);
  return {
    ...(names[0] !== undefined && { servername: names[0] }),
    checkServerIdentity: (_, certificate) => {
      const errors = [host, ...names].map((name) => checkServerIdentity(name, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}
