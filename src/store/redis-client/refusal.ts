/** Says in one sentence for an operator why a Redis refuses something, and what to do about it. */
import { constants } from "node:os";
import { passwordFileHint } from "../../base/password-file.ts";
import { DatabaseRefusal, type DriverDeps } from "./driver.ts";
import type { RedisEndpoint } from "./url.ts";

/** The server that a refusal is about. */
export interface ServerRef {
  readonly endpoint: RedisEndpoint;
  /** Name of the setting that has its URL. */
  readonly setting: string;
  /** True if it is used as a node of a Redis Cluster. */
  readonly isClusterNode?: boolean;
  /** Returns the contents of the password file, if one is set. */
  readonly secrets?: DriverDeps["secrets"];
}

/** Codes of a connection that the other side has ended, for whatever reason. */
const HUNG_UP: readonly string[] = ["ECONNRESET", "EPIPE"];

const UNSUPPORTED: readonly string[] = ["NOPERM", "CROSSSLOT"];

/** Codes with which a server rejects a connection's login, or its lack of one. */
export const LOGIN_CODES: readonly string[] = ["WRONGPASS", "NOAUTH", "DENIED"];

/** The message is the sentence. It never has a key, payload or password, whatever the server repeats of a command. */
export class Refusal extends Error {
  /** Error code of the server, such as OOM, or of the system, such as ECONNREFUSED; empty = there is none. */
  readonly code: string;
  /** True if the server is up, but does not allow what every call needs. Waiting does not help. */
  readonly isUnsupported: boolean;

  constructor(code: string, sentence: string, { isUnsupported = UNSUPPORTED.includes(code) } = {}) {
    super(sentence);
    this.name = "Refusal";
    this.code = code;
    this.isUnsupported = isUnsupported;
  }

  /** True if the code is that of a known state of the server, such as OOM, and not about the command. */
  get isTransient(): boolean {
    return Object.hasOwn(ANSWERS, this.code) && !this.isUnsupported;
  }

  /** True if the connection just ended, which says nothing about why: a reason that is known stays. */
  get saysNothing(): boolean {
    return this.code === "" || HUNG_UP.includes(this.code);
  }

  get isUnreachable(): boolean {
    return this.saysNothing || UNREACHABLE.test(this.code);
  }

  /** True if a connection failed because the server is unavailable, and not because of its login or settings. */
  get isOutage(): boolean {
    const isBusy = this.isTransient ? !LOGIN_CODES.includes(this.code) : this.message.includes("max number of clients");
    return isBusy || this.isUnreachable || this.code in constants.errno;
  }
}

/** Longest part of a server's error text that is repeated, characters. */
const REPEATED_LENGTH_MAX = 200;

type Sentence = (server: ServerRef) => string;

/** Sentences by the code of a server's error. */
const ANSWERS: Readonly<Record<string, Sentence>> = {
  OOM: () => "Redis is out of memory (OOM): raise its maxmemory",
  NOREPLICAS: () =>
    "too few replicas are reachable (NOREPLICAS): restore them, or lower min-replicas-to-write on the master",
  MISCONF: () => "Redis cannot write to its disk (MISCONF): check its log and free disk space",
  READONLY: ({ setting }) => `it is a read-only replica (READONLY): set ${setting} to the master`,
  MASTERDOWN: ({ setting }) => `it is a replica that has lost its master (MASTERDOWN): set ${setting} to the master`,
  LOADING: () => "it is loading its data (LOADING): wait until it finishes",
  BUSY: () => "another client's script is blocking Redis (BUSY): stop it with SCRIPT KILL",
  WRONGPASS: (server) => `Redis authentication failed (WRONGPASS): check ${loginSource(server)}`,
  NOAUTH: ({ setting }) => `Redis requires a password (NOAUTH): add it to ${setting}`,
  NOPERM: () => "the Redis user lacks a permission (NOPERM): run ACL LOG to see which",
  DENIED: () => "Redis is in protected mode (DENIED): give it a password, or set protected-mode no",
  MOVED: (server) =>
    server.isClusterNode ? "the lane has moved to another master (MOVED): try again" : notStandalone("MOVED", server),
  CROSSSLOT: (server) => notStandalone("CROSSSLOT", server),
  ASK: () => "the lane is being moved to another master (ASK): try again",
  TRYAGAIN: () => "the lane is being moved to another master (TRYAGAIN): try again",
  CLUSTERDOWN: (server) =>
    server.isClusterNode
      ? "the cluster is down (CLUSTERDOWN): wait for the failover, or run redis-cli --cluster check"
      : notStandalone("CLUSTERDOWN", server),
};

/** Sentences by the system's code for a failed connection. */
const CONNECTING: Readonly<Record<string, Sentence>> = {
  ECONNREFUSED: nobodyListens("ECONNREFUSED"),
  ENOENT: nobodyListens("ENOENT"),
  EACCES: ({ endpoint }) => `no permission to use the socket ${endpoint.address} (EACCES): change its mode or owner`,
  ERR_TLS_CERT_ALTNAME_INVALID: ({ setting }) =>
    `its certificate is for another host name (ERR_TLS_CERT_ALTNAME_INVALID): use that name in ${setting}`,
  CERT_HAS_EXPIRED: () => "its certificate has expired (CERT_HAS_EXPIRED): renew it",
  ERR_SSL_WRONG_VERSION_NUMBER: ({ endpoint, setting }) =>
    "the port does not speak TLS (ERR_SSL_WRONG_VERSION_NUMBER): " +
    `write redis${suffixOf(endpoint)} instead of rediss${suffixOf(endpoint)} in ${setting}`,
};

const INCLUDES_DNS = "ONCEWARD_REDIS_CONNECT_TIMEOUT includes the DNS lookup, so check the name servers too";

/** Codes for a certificate whose issuer is not trusted. */
const UNTRUSTED = /^(SELF_SIGNED_CERT|DEPTH_ZERO_SELF_SIGNED_CERT|UNABLE_TO_(VERIFY|GET_ISSUER))/;
const UNREACHABLE = /^(ECONNREFUSED|ETIMEDOUT|E(HOST|NET)UNREACH|ENOTFOUND|EAI_\w+)$/;
const CERTIFICATE_WANTED = /CERTIFICATE_REQUIRED|ALERT_(HANDSHAKE_FAILURE|UNKNOWN_CA|BAD_CERTIFICATE)/;
/** The driver's message when the first byte of a reply is not RESP. */
const STRANGE_ANSWER = /^Unknown RESP type (\d+)/;
/** The first byte with which a TLS server answers a client that does not speak TLS. */
const TLS_ALERT = "21";

/** Names the settings that the user and the password came from. */
function loginSource({ endpoint, setting, secrets }: ServerRef): string {
  const inUrl = `the user and password in ${setting}`;
  const file = "ONCEWARD_REDIS_PASSWORD_FILE";
  const password = secrets?.().password;
  if (password === undefined) return inUrl;
  if (endpoint.options.password !== undefined) return `${inUrl}, which overrides ${file}`;
  return `the password in ${file} and the user in ${setting}${passwordFileHint(password)}`;
}

function notStandalone(code: string, { setting, endpoint }: ServerRef): string {
  const scheme = endpoint.options.tls === undefined ? "redis-cluster://" : "rediss-cluster://";
  const fix =
    setting === "ONCEWARD_LEASE_NODES" ? `set ${setting} to a standalone Redis` : `write ${scheme} in ${setting}`;
  return `it is a node of a Redis Cluster (${code}): ${fix}`;
}

function nobodyListens(code: string): Sentence {
  return ({ endpoint, setting }) =>
    `nothing is listening at ${endpoint.address} (${code}): start Redis, or fix ${setting}`;
}

function unknownHost(code: string): Sentence {
  return ({ endpoint, setting }) =>
    `the name ${endpoint.options.host} cannot be resolved (${code}): fix it in ${setting}`;
}

const DENIED_COMMAND = /no permissions to run the '([a-z|]+)' command/;
/** Inside a script, Redis reports a missing permission with the code ERR. The wording changed in 7.2. */
const DENIED_IN_SCRIPT = /The user executing the script can't|ACL failure in script/;
/** A sentinel knows none of the commands that a connection and its first probe send. */
const NO_DATA_COMMANDS = /^ERR unknown command .(select|time|evalsha|get|mget|getrange|exists)\b/i;

/** `rules` are in the notation of ACL SETUSER. */
export function lackingPermission(rules: string): Refusal {
  return new Refusal("NOPERM", `the Redis user lacks a permission (NOPERM): grant ${rules}`);
}

/** `message` is an error reply, to a command or from within a script. */
export function refusalOf(message: string, server: ServerRef): Refusal {
  const [, command] = DENIED_COMMAND.exec(message) ?? [];
  if (command) return lackingPermission(`+${command}`);
  if (NO_DATA_COMMANDS.test(message)) {
    const fix = `if it is a sentinel, write redis-sentinel://host:port/master-name in ${server.setting}`;
    const sentence = `the server lacks the commands of Redis (${withoutArguments(message)}): ${fix}`;
    return new Refusal("ERR", sentence, { isUnsupported: true });
  }
  const code = DENIED_IN_SCRIPT.test(message) ? "NOPERM" : codeIn(message);
  const known = Object.hasOwn(ANSWERS, code) ? ANSWERS[code] : undefined;
  if (known !== undefined) return new Refusal(code, known(server));
  // After an unknown code there may be anything, a key too; after ERR there is a description.
  const repeated = message.startsWith("ERR ") ? withoutArguments(message) : code;
  return new Refusal(code, `Redis returned an error (${repeated}): see its log and documentation`);
}

/** `fault` is what has ended a connection, or an attempt at one. */
export function whyDown(fault: unknown, server: ServerRef): Refusal {
  const { endpoint, setting } = server;
  if (fault instanceof Refusal) return fault;
  if (fault instanceof DatabaseRefusal) {
    if (fault.message.includes("cluster mode")) return new Refusal("ERR", notStandalone("ERR", server));
    if (NO_DATA_COMMANDS.test(fault.message)) return refusalOf(fault.message, server);
    const { db } = endpoint.options;
    return new Refusal(
      "ERR",
      `Redis rejected database ${db} (${fault.message}): set an existing database in ${setting}`,
    );
  }
  if (!(fault instanceof Error)) return new Refusal("", hungUp("", server));
  if (fault.name === "ReplyError") return refusalOf(fault.message, server);
  // An error that came before any command, such as from a server with too many clients.
  const [, unasked] = /Last error: (.*)/.exec(fault.message) ?? [];
  if (unasked !== undefined) return refusalOf(unasked, server);
  const [, byte] = STRANGE_ANSWER.exec(fault.message) ?? [];
  if (byte === TLS_ALERT) {
    return new Refusal(
      "TLS",
      `${endpoint.address} seems to require TLS: ` +
        `write rediss${suffixOf(endpoint)} instead of redis${suffixOf(endpoint)} in ${setting}`,
    );
  }
  if (byte !== undefined) {
    return new Refusal("RESP", `the server at ${endpoint.address} is not Redis: check ${setting}`);
  }
  const code = codeOf(fault);
  const isUnknownHost = "syscall" in fault && fault.syscall === "getaddrinfo";
  const sentence = isUnknownHost ? unknownHost(code)(server) : connectingFailed(code, server);
  return new Refusal(code, announcedFailed(code, endpoint) ?? sentence);
}

/** The sentence for an announced address, which the user cannot fix in the URL; undefined if another one fits. */
function announcedFailed(code: string, { announced, address }: RedisEndpoint): string | undefined {
  if (announced === undefined) return undefined;
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    const fix = "add that name to the certificate, or announce a name that it has";
    return `its certificate is not valid for the announced address ${announced} (${code}): ${fix}`;
  }
  if (!UNREACHABLE.test(code)) return undefined;
  const mapped = address === announced ? "" : `, mapped to ${address},`;
  const fix = "start that server, correct what it announces, or map the address in ONCEWARD_REDIS_ADDRESS_MAP";
  return `the announced address ${announced}${mapped} cannot be reached (${code}): ${fix}`;
}

function connectingFailed(code: string, server: ServerRef): string {
  const known = Object.hasOwn(CONNECTING, code) ? CONNECTING[code] : undefined;
  if (known !== undefined) return known(server);
  const { address, options } = server.endpoint;
  if (UNTRUSTED.test(code)) return `its certificate is not trusted (${code}): set ONCEWARD_REDIS_CA to its CA`;
  if (CERTIFICATE_WANTED.test(code)) {
    return `Redis requires a client certificate (${code}): set ONCEWARD_REDIS_CERTIFICATE to one that it trusts`;
  }
  if (code === "ETIMEDOUT" && options.tls !== undefined) {
    const fix = `check that it is running; without TLS, use redis${suffixOf(server.endpoint)}`;
    return `${address} does not respond over TLS (${code}): ${fix}; ${INCLUDES_DNS}`;
  }
  if (options.tls !== undefined && code !== "" && !(code in constants.errno)) {
    return `TLS with ${address} failed (${code}): check its certificate, its protocols and ONCEWARD_REDIS_CA`;
  }
  if (HUNG_UP.includes(code)) return hungUp(` (${code})`, server);
  if (code === "") return `${address} does not respond: check that it is running and not blocked by a firewall`;
  const unreachable = `${address} cannot be reached (${code}): check that it is running and not blocked by a firewall`;
  return code === "ETIMEDOUT" ? `${unreachable}; ${INCLUDES_DNS}` : unreachable;
}

function hungUp(how: string, { endpoint, setting }: ServerRef): string {
  const { path, tls } = endpoint.options;
  const mayWantTls = path === undefined && tls === undefined;
  const otherwise = mayWantTls ? `, and write rediss${suffixOf(endpoint)} in ${setting} if it requires TLS` : "";
  return `${endpoint.address} has closed the connection${how}: see its log${otherwise}`;
}

/** The end of the URL's scheme, after `redis` or `rediss`. */
function suffixOf({ family }: RedisEndpoint): string {
  return family === undefined ? "://" : `-${family}://`;
}

function codeOf(fault: Error): string {
  return "code" in fault && typeof fault.code === "string" ? fault.code : "";
}

/** Redis 6.2 puts the error of a command in a script behind a minus, in the middle of a sentence of its own. */
function codeIn(message: string): string {
  return /\s-([A-Z][A-Z0-9]{1,31}) /.exec(message)?.[1] ?? /^-?([A-Z][A-Z0-9]{1,31})\b/.exec(message)?.[1] ?? "ERR";
}

/** Servers that do not know a command repeat its arguments: keys, payloads, a password. */
function withoutArguments(message: string): string {
  return message.replace(/,? with args beginning with[\s\S]*/, "").slice(0, REPEATED_LENGTH_MAX);
}
