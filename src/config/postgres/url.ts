/** Reads a PostgreSQL URL as libpq does, and as providers and ORMs print it. No error repeats a part of a password. */

import { isIPv6 } from "node:net";

const SSL_MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const;
const CHANNEL_BINDINGS = ["disable", "prefer", "require"] as const;
const DEFAULT_PORT = 5432;
/** The value of `sslrootcert` that stands for the system's CAs. */
const SYSTEM = "system";

export interface PostgresHost {
  /** A name, an IP address, or the directory of a Unix socket. */
  readonly host: string;
  readonly port: number;
}

export interface PostgresUrl {
  /** They are tried in order, until one is a primary. */
  readonly hosts: readonly PostgresHost[];
  readonly database: string;
  readonly user: string;
  /** This and the following strings are empty if the URL has none. */
  readonly password: string;
  readonly options: string;
  readonly applicationName: string;
  readonly sslrootcert: string;
  readonly sslcert: string;
  readonly sslkey: string;
  readonly sslmode: (typeof SSL_MODES)[number];
  readonly channelBinding: (typeof CHANNEL_BINDINGS)[number];
}

/** JDBC adds a prefix to the scheme, and SQLAlchemy adds the name of a driver. Doctrine and Ecto have their own. */
const SCHEME = /^(?:jdbc:)?(?:postgres(?:ql)?|postgis|pgsql|ecto)(?:\+\w+)?:\/\//i;

const USED = [
  "host",
  "port",
  "dbname",
  "user",
  "password",
  "options",
  "application_name",
  "ssl",
  "sslmode",
  "sslrootcert",
  "sslcert",
  "sslkey",
  "channel_binding",
];
/**
 * Options for an application's own pool, schema, types and timeouts, without their underscores. None of them affects
 * the security of a connection.
 */
const IGNORED = new RegExp(
  `^(${[
    "(current)?schema|searchpath|(client)?encoding|charset|timezone|serverversion|stringtype|binaryparameters",
    "pgbouncer|supa|workaround|uselibpqcompat|sslsni|(fallback)?applicationname",
    "pool.*|connectionlimit|(max|min)(idle)?connection.*|reapingfrequency|.*timeout|(tcp)?keepalive.*",
    "prepare.*|.*cache(size|capacity)|defaultqueryexecmode|rewritebatchedinserts",
    "targetsessionattrs|targetservertype|loadbalancehosts",
  ].join("|")})$`,
);
/** Whether these options of Prisma and JDBC verify the server's certificate and name. */
const VERIFIES: Readonly<Record<string, boolean>> = {
  "sslaccept=strict": true,
  "sslaccept=accept_invalid_certs": false,
  "sslfactory=org.postgresql.ssl.NonValidatingFactory": false,
};

export function isPostgresUrl(text: string): boolean {
  return SCHEME.test(text);
}

/** The error explains the mistake and what to write. */
export function parsePostgresUrl(text: string): PostgresUrl {
  const [, userInfo = "", hostList = "", path = "", query = ""] =
    /^(?:([^/?]*)@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(text.replace(SCHEME, "")) ?? [];
  if (path.includes("@") || (userInfo === "" && hostList.includes(":") && /^[^=]*@|@[^&]*\//.test(query))) {
    throw new Error("a / or ? in a PostgreSQL password must be encoded as %2F or %3F");
  }
  const given = parseOptions(query);
  const [, name = "", password = ""] = /^([^:]*):?(.*)$/s.exec(userInfo) ?? [];
  const user = given.get("user") ?? decode(name);
  if (user === "") throw new Error("the PostgreSQL URL has no user: write postgres://user:password@host/database");
  const url = {
    hosts: parseHosts(hostList, given),
    database: (given.get("dbname") ?? decode(path)) || user,
    user,
    password: given.get("password") ?? decode(password),
    options: given.get("options") ?? "",
    applicationName: given.get("application_name") ?? "",
    channelBinding: oneOf("channel_binding", given.get("channel_binding") ?? "prefer", CHANNEL_BINDINGS),
    ...parseTls(given, /^jdbc:/i.test(text)),
  };
  if (url.channelBinding === "require" && url.sslmode === "disable") {
    throw new Error("channel_binding=require needs TLS: remove sslmode=disable");
  }
  return url;
}

/** The URL without its credentials and options. */
export function describePostgresUrl({ hosts, database }: PostgresUrl): string {
  const list = hosts.map(({ host, port }) => `${isIPv6(host) ? `[${host}]` : encodeURIComponent(host)}:${port}`);
  return `postgres://${list.join(",")}/${encodeURIComponent(database)}`;
}

function parseOptions(query: string): Map<string, string> {
  const given = new Map<string, string>();
  for (const pair of query.split("&").filter(Boolean)) {
    const [, encoded = "", value = ""] = /^([^=]*)=?(.*)$/s.exec(pair) ?? [];
    const name = decode(encoded).toLowerCase();
    const setting = `${name}=${value}`;
    if (USED.includes(name)) given.set(name, decode(value));
    else if (name === "channelbinding") given.set("channel_binding", value);
    else if (Object.hasOwn(VERIFIES, setting)) given.set("verify", String(VERIFIES[setting]));
    else if (!IGNORED.test(name.replaceAll("_", "")) && !/^gssencmode=(disable|prefer)$/.test(setting)) {
      // An & in a password makes the rest of it look like an option.
      const shown = given.has("password") || query.includes("@") ? "an option" : `the option ${name}`;
      throw new Error(`${shown} of the PostgreSQL URL is not supported: remove it. Supported are ${USED.join(", ")}`);
    }
  }
  return given;
}

function parseHosts(list: string, given: ReadonlyMap<string, string>): PostgresHost[] {
  const inUrl = list.split(",").map((part) => {
    const [, bracketed, plain = "", port = ""] = /^(?:\[([^\]]*)\]|([^:]*))(?::(.*))?$/s.exec(part) ?? [];
    return { host: decode(bracketed ?? plain), port };
  });
  const hosts = given.get("host")?.split(",") ?? inUrl.map(({ host }) => host);
  const ports = given.get("port")?.split(",") ?? inUrl.map(({ port }) => port);
  return hosts.map((host, n) => {
    const port = (ports.length === 1 ? ports[0] : ports[n]) || String(DEFAULT_PORT);
    if (!/^\d{1,5}$/.test(port) || Number(port) < 1 || Number(port) > 65_535) {
      throw new Error("the PostgreSQL port must be a number; in a password, encode / as %2F and ? as %3F");
    }
    if (host === "") throw new Error("the PostgreSQL URL has no host: name one, or a socket as ?host=/run/postgresql");
    if (host.includes("=")) throw new Error("PostgreSQL has no named shards: set one postgres:// URL");
    return { host, port: Number(port) };
  });
}

function parseTls(given: ReadonlyMap<string, string>, isJdbc: boolean) {
  const [root = "", sslcert = "", sslkey = ""] = ["sslrootcert", "sslcert", "sslkey"].map((name) => given.get(name));
  const withRoot = root === SYSTEM ? "verify-full" : "require";
  const named = given.get("sslmode") ?? given.get("ssl") ?? (root === "" ? "prefer" : withRoot);
  // For libpq, ssl=true only encrypts. For JDBC it also verifies the server.
  const on = isJdbc && given.get("verify") !== "false" ? "verify-full" : "require";
  const aliases: Record<string, string> = { true: on, 1: on, "no-verify": "require", false: "disable", 0: "disable" };
  const mode = oneOf("sslmode", Object.hasOwn(aliases, named) ? aliases[named] : named, SSL_MODES);
  const sslmode = given.get("verify") === "true" && mode !== "disable" ? "verify-full" : mode;
  if (root === SYSTEM && sslmode !== "verify-full") throw new Error("sslrootcert=system needs sslmode=verify-full");
  if (sslmode === "verify-ca" && root === "") throw new Error("sslmode=verify-ca needs sslrootcert=<file of the CA>");
  if ((sslcert === "") !== (sslkey === "")) {
    throw new Error("sslcert and sslkey must be set together. For a CA, which Prisma calls sslcert, use sslrootcert");
  }
  return { sslmode, sslrootcert: root === SYSTEM ? "" : root, sslcert, sslkey };
}

function oneOf<Value extends string>(name: string, text: string | undefined, values: readonly Value[]): Value {
  const found = values.find((value) => value === text);
  if (found === undefined) throw new Error(`${name} must be one of ${values.join(", ")}`);
  return found;
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new Error("a % in a PostgreSQL URL must be encoded as %25");
  }
}
