/** URLs that name some servers of a Redis Cluster, or the sentinels of a master. The others are discovered. */

export interface HostPort {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number;
}

export interface SeedUrl {
  readonly family: "cluster" | "sentinel";
  readonly tls: boolean;
  readonly seeds: readonly [HostPort, ...HostPort[]];
  /** For the servers that hold the data. */
  readonly login: { readonly username?: string; readonly password?: string };
  /** Empty for a cluster. */
  readonly masterName: string;
  readonly db: number;
}

const SCHEME = /^redis(s?)-(cluster|sentinel):/;
const DEFAULT_PORTS = { cluster: 6379, sentinel: 26379 };
const FORMS = {
  cluster: "a Redis Cluster URL must be redis-cluster://[user:password@]host:port[,host:port…]",
  sentinel: "a Sentinel URL must be redis-sentinel://[user:password@]host:port[,host:port…]/master-name[/db]",
};

export function isSeedUrl(text: string): boolean {
  return SCHEME.test(text);
}

/** The error explains the mistake. It quotes nothing, because any part may belong to a password. */
export function parseSeedUrl(text: string): SeedUrl {
  const [scheme = "", secure, name] = SCHEME.exec(text) ?? [];
  const family = name === "sentinel" ? "sentinel" : "cluster";
  if (text.includes("#")) throw new Error("a # in a Redis URL must be encoded as %23");
  if (text.includes("?")) throw new Error("a Redis URL takes no options after a ?; in a password, write %3F");
  const [, login = "", hosts = "", path = ""] =
    /^\/\/(?:([^/]*)@)?([^/@]+)(?:\/([^@]*))?$/.exec(text.slice(scheme.length)) ?? [];
  const [first, ...others] = hosts.split(",").map((one) => parseHostPort(one.trim(), DEFAULT_PORTS[family]));
  if (first === undefined || !others.every((one) => one !== undefined)) throw new Error(FORMS[family]);
  return { family, tls: secure === "s", seeds: [first, ...others], login: loginOf(login), ...pathOf(family, path) };
}

function pathOf(family: SeedUrl["family"], path: string): Pick<SeedUrl, "masterName" | "db"> {
  if (family === "cluster") {
    if (path !== "" && path !== "0") throw new Error("a Redis Cluster has only database 0: remove the path of the URL");
    return { masterName: "", db: 0 };
  }
  const [name = "", db = "", ...rest] = path.split("/");
  if (name === "" || rest.length > 0) throw new Error(FORMS.sentinel);
  if (!/^\d{0,5}$/.test(db))
    throw new Error("the Redis database must be a number: redis-sentinel://host/master-name/0");
  return { masterName: decode(name), db: Number(db) };
}

function loginOf(text: string): SeedUrl["login"] {
  const [, username = "", password = ""] = /^([^:]*)(?::(.*))?$/s.exec(text) ?? [];
  return { ...(username && { username: decode(username) }), ...(password && { password: decode(password) }) };
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new Error("a % in a Redis URL must be encoded as %25");
  }
}

/** Parses `host`, `host:port` or `[IPv6]:port`; undefined for anything else. */
export function parseHostPort(text: string, defaultPort: number): HostPort | undefined {
  const [, name, ipv6, digits] = /^(?:([\w.-]+)|\[([\da-f:.]+)\])(?::(\d{1,5}))?$/i.exec(text) ?? [];
  const host = name ?? ipv6;
  if (host === undefined || Number(digits) === 0 || Number(digits) > 65_535) return undefined;
  return { host: host.toLowerCase(), port: digits === undefined ? defaultPort : Number(digits) };
}

export function formatHostPort({ host, port }: HostPort): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** Formats the URL with `***` for its credentials. */
export function describeSeedUrl(text: string): string {
  return text.replace(/\/\/[^/]*@/, "//:***@");
}
