/** Explains a failure of PostgreSQL to an operator. No explanation contains a password. */
import { constants } from "node:os";
import { DatabaseError, escapeIdentifier } from "pg";
import { OncewardError } from "../../base/errors.ts";
import type { PostgresUrl } from "../../config/postgres/url.ts";
import { grantAdvice } from "./grants.ts";

/** The name of the only shard, in statuses and errors. */
export const SHARD = "main";
export const RETRY_AFTER_MS = 250;

/** SQLSTATE codes. */
export const CODE = {
  /** Raised by `onceward.fence`. */
  checkAgain: "OW001",
  notAuthorized: "28000",
  readOnly: "25006",
  tooManyConnections: "53300",
  lockTimeout: "55P03",
  noPrivilege: "42501",
  noTable: "42P01",
  noFunction: "42883",
} as const;

/** A failure that the sidecar itself found. Its message names the fix. */
export class Rejection extends Error {}

/** The server was reached, and the login failed for a reason that is not a known outage. */
export class LoginRejected extends Rejection {
  readonly code: string;
  /** What looks wrong with the password file, or "". */
  readonly passwordHint: string;

  constructor(cause: unknown, passwordHint: string) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
    this.code = codeOf(cause);
    this.passwordHint = passwordHint;
  }
}

/** Like PostgreSQL's own error for a write on a replica. A failover may end it. */
export class OnReplica extends Error {
  readonly code = CODE.readOnly;

  constructor() {
    super("the server is a replica");
  }
}

/** The server did not respond in time, or closed the connection without a reason. */
export class NoResponse extends Error {}

/** The commit is on the primary, but no synchronous replica has confirmed it. */
export class UnconfirmedCommit extends Error {}

/** A statement was not sent, because those before it took too long. That says nothing about the server. */
export class Busy extends Error {
  constructor(ms: number) {
    super(`other calls used the connection for ${ms} ms (${TIMEOUT}): check the server's load, or add sidecars`);
  }
}

export function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}

/** True if the server rolled the statement back, and the connection can be used again. */
export function isRolledBack(error: unknown): boolean {
  return error instanceof DatabaseError && !/^(08|25|28|3D|53300|57P|58|XX)/.test(codeOf(error));
}

/**
 * True if the statement has certainly written nothing. That includes I/O errors and corrupt data, unless they end the
 * session, as one during a commit does. Poolers use 58000 and XX000 for a lost connection, so those do not count.
 */
export function isAborted(error: unknown): boolean {
  const isStorageError = /^(58|XX)(?!000)/.test(codeOf(error));
  return isRolledBack(error) || (isStorageError && error instanceof DatabaseError && error.severity === "ERROR");
}

/** True if the server is up, but will reject every call until the login, the privileges or the schema are fixed. */
export function isMisconfigured(error: unknown): boolean {
  return error instanceof Rejection || /^(28|3D|42)/.test(codeOf(error)) || isPoolerMismatch(error);
}

/** A lost connection, a lack of resources, a server that starts or stops, and a failure of its storage. */
const OUTAGE_CODES = /^(0800[0136]|25006|53|55|57|58|XX00[12])/;
/** PgBouncer reports failures as 08P01, often also those of the server. The proxies of Supabase and Neon use XX000. */
const POOLER_CODES: readonly string[] = ["08P01", "XX000"];
/** Their messages for a server that is unreachable, for one that starts or stops, and for a connection limit. */
const POOLER_OUTAGES = [
  /(cannot|couldn't|could not|(failed|attempts) to) connect|(connect|connection|lookup) failed|been failing|time ?out/i,
  /the database system is|shutting down|conn crashed|handler exited|disabled/i,
  /(no more|too many)( database)? (connection|client)|connection slots|(connections|clients|count) (exceeded|reached)/i,
];
/** A pooler also says that it cannot connect if the server has rejected the login. */
const LOGIN_WORDS = /authentication|password|pg_hba|permission denied|not permitted/i;
/** The errors of `pg` for a connection that ends or stalls. They have no code. */
const DRIVER_OUTAGES = /^(Connection terminated|timeout expired)/;

/** True if a login failed because the server is unavailable. Only then may `fail_open` apply. */
export function isOutage(error: unknown): boolean {
  if (!(error instanceof Error) || isMisconfigured(error)) return false;
  const code = codeOf(error);
  if (POOLER_CODES.includes(code)) {
    return !LOGIN_WORDS.test(error.message) && POOLER_OUTAGES.some((pattern) => pattern.test(error.message));
  }
  if (error instanceof DatabaseError) return OUTAGE_CODES.test(code);
  const isNetworkError = "syscall" in error || Object.hasOwn(constants.errno, code);
  return isNetworkError || error instanceof NoResponse || DRIVER_OUTAGES.test(error.message);
}

/** A pooler does not know the login or the database, or rejects the URL's `options`. */
function isPoolerMismatch(error: unknown): boolean {
  const isUnknown = /no such (database|user)|unsupported startup parameter|does not exist/i.test(String(error));
  return isPoolerLogin(error) || (codeOf(error) === "08P01" && isUnknown);
}

/** PgBouncer reports all its errors as protocol violations. */
function isPoolerLogin(error: unknown): boolean {
  return codeOf(error) === "08P01" && /authentication/i.test(String(error));
}

/** True for a serialization failure or a deadlock. Nothing was written, and a retry may succeed. */
export function isContention(error: unknown): boolean {
  return codeOf(error) === "40001" || codeOf(error) === "40P01";
}

/** True if the sidecar must read `meta` again, or if it can no longer use a part of the schema. */
export function needsCheck(error: unknown): boolean {
  const codes: readonly string[] = [CODE.checkAgain, CODE.noTable, CODE.noFunction, CODE.noPrivilege, "3F000"];
  return codes.includes(codeOf(error));
}

export const PASSWORD_FILE = "ONCEWARD_POSTGRES_PASSWORD_FILE";
const PASSWORD = `correct the password in the URL or in ${PASSWORD_FILE}`;
const INCOMPLETE = 'the schema onceward is incomplete: create what is missing, as "onceward schema" prints it';
export const TIMEOUT = "ONCEWARD_POSTGRES_TIMEOUT";

/** Failures of a login whose fix is not that of a statement with the same code. */
function fixForLogin({ code }: LoginRejected, { user, database }: PostgresUrl): string {
  if (code === CODE.noPrivilege) {
    const grant = `GRANT CONNECT ON DATABASE ${escapeIdentifier(database)} TO ${escapeIdentifier(user)}`;
    return `check the options in the URL, or as an administrator run ${grant}`;
  }
  if (code.startsWith("ERR_SSL")) return "check sslcert and sslkey in the URL, and the server's TLS settings";
  return "check the user, password, database and options in the URL";
}

function fixFor(error: Error, { user, database }: PostgresUrl): string | undefined {
  const code = codeOf(error);
  const fixes: Readonly<Record<string, string | undefined>> = {
    "28P01": PASSWORD,
    [CODE.notAuthorized]: `create the role ${user}, and allow its host, sslmode and certificate in pg_hba.conf`,
    "3D000": `create the database ${database}, or correct its name in the URL`,
    [CODE.noPrivilege]: error instanceof LoginRejected ? undefined : grantAdvice(user, database),
    [CODE.noTable]: INCOMPLETE,
    [CODE.noFunction]: INCOMPLETE,
    [CODE.readOnly]:
      "use the primary's address, and check that default_transaction_read_only is off. " +
      "A provider may turn it on when the disk is full",
    "53100": "the disk is full: add disk space, or shorten the retention",
    [CODE.tooManyConnections]:
      "raise max_connections or the CONNECTION LIMIT of the role or database, or use PgBouncer. " +
      "A sidecar needs two connections, and uses up to five more for the inbox",
    [CODE.lockTimeout]:
      "look in pg_stat_activity for a commit that waits for a replica, a VACUUM FULL or REINDEX, " +
      "or a transaction that locks our rows",
    "57014": `set statement_timeout for the role ${user} to at least ${TIMEOUT}`,
    ERR_TLS_CERT_ALTNAME_INVALID: "use a host name that is in the server's certificate, or sslmode=verify-ca",
  };
  if (Object.hasOwn(fixes, code)) return fixes[code];
  if (/^(58|XX)(?!000)/.test(code)) return "check the server's disk and log";
  if (isPoolerLogin(error)) return PASSWORD;
  if (code === "08P01") return "check that the pooler reaches the server, and its databases and users";
  const isUntrusted = /CERT|SIGNATURE/.test(code);
  return isUntrusted ? "set sslrootcert in the URL to the CA that signed the server's certificate" : undefined;
}

export function explain(error: unknown, url: PostgresUrl): string {
  if (!(error instanceof Error)) return String(error);
  const fix = fixFor(error, url) ?? (error instanceof LoginRejected ? fixForLogin(error, url) : undefined);
  const message = error.message || codeOf(error);
  // Poolers, PAM and LDAP report a wrong password with other codes than the server itself.
  const hint = error instanceof LoginRejected && /^(28|08P01|XX000)/.test(error.code) ? error.passwordHint : "";
  return fix === undefined ? message : `${message}: ${fix}${hint}`;
}

export function timedOut(ms: number): Error {
  return new NoResponse(
    `no response within ${ms} ms (${TIMEOUT}): check the server's load and its synchronous replicas`,
  );
}

export function connectTimedOut(ms: number): Error {
  return new NoResponse(
    `no connection within ${ms} ms (${TIMEOUT}), including the DNS lookup: check the name servers, the network and ` +
      "the server's load",
  );
}

export function storeClosed(): OncewardError {
  return new OncewardError("STORE_UNAVAILABLE", "the store is closed", { shard: SHARD });
}

/** The error for a caller. */
export function unavailable(cause: unknown, url: PostgresUrl): OncewardError {
  if (cause instanceof OncewardError) return cause;
  const reply = cause instanceof LoginRejected ? cause.cause : cause;
  return new OncewardError("STORE_UNAVAILABLE", `PostgreSQL: ${explain(cause, url)}`, {
    cause,
    shard: SHARD,
    retryAfterMs: RETRY_AFTER_MS,
    refusal: reply instanceof DatabaseError ? reply.code : undefined,
    neverFailOpen: cause instanceof UnconfirmedCommit || isMisconfigured(cause),
  });
}
