/** Opens one connection, with TLS as libpq understands it. `pg` has other defaults, so it never sees the URL. */
import { readFileSync } from "node:fs";
import { isIP, type Socket } from "node:net";
import { type ConnectionOptions, checkServerIdentity, createSecureContext, TLSSocket } from "node:tls";
import { Client, DatabaseError } from "pg";
import { credentialErrorReason, decodeExactText } from "../../base/file-text.ts";
import { passwordFileHint, passwordIn } from "../../base/password-file.ts";
import { showSecretPath } from "../../base/pasted-secret.ts";
import { runAfter } from "../../base/wait.ts";
import type { PostgresHost, PostgresUrl } from "../../config/postgres/url.ts";
import { BYTEA, parseBytea } from "./bytea.ts";
import {
  CODE,
  codeOf,
  connectTimedOut,
  isOutage,
  LoginRejected,
  OnReplica,
  PASSWORD_FILE,
  Rejection,
} from "./errors.ts";
import { NoTls, openSocket, requireChannelBinding } from "./socket.ts";

export interface Login {
  readonly url: PostgresUrl;
  /** Empty if there is none. */
  readonly passwordFile: string;
  readonly timeoutMs: number;
}

/** NAT gateways forget an idle connection after a few minutes, and the system's default is two hours. */
const KEEP_ALIVE_MS = 30_000;

/**
 * Connects to the first host that accepts writes. If there is none, a read-only primary will do, because a copy may
 * only read. A single host is not checked, because every statement does that.
 */
export async function connect(login: Login): Promise<Client> {
  const secrets = readSecrets(login);
  const failures: unknown[] = [];
  let { url } = login;
  let readOnlyHost: PostgresHost | undefined;
  for (const host of url.hosts) {
    try {
      const client = await connectTo(host, { ...login, url }, secrets);
      const role = url.hosts.length === 1 ? "writable" : await roleOf(client, login);
      if (role === "writable") return client;
      void client.end();
      if (role === "read-only") readOnlyHost ??= host;
      else failures.push(new OnReplica());
    } catch (error) {
      const isKnown = error instanceof Rejection || isOutage(error);
      failures.push(isKnown ? error : new LoginRejected(error, secrets.passwordHint));
      if (!isKnown && isCertificateFailure(error, url) && /^(allow|prefer)$/.test(url.sslmode))
        url = { ...url, sslmode: "require" };
    }
  }
  // Another host's outage must not hide a wrong login.
  const rejection = failures.find((error) => error instanceof Rejection);
  if (rejection !== undefined || readOnlyHost === undefined) throw rejection ?? mostSpecific(failures);
  return connect({ ...login, url: { ...url, hosts: [readOnlyHost] } });
}

/** True if a login with TLS may have failed because of the server's certificate or the client's. */
function isCertificateFailure(error: unknown, { sslrootcert, sslcert }: PostgresUrl): boolean {
  if ((sslrootcert === "" && sslcert === "") || error instanceof Rejection) return false;
  // A server that rejects a certificate may just close the connection.
  if (!(error instanceof DatabaseError)) return true;
  // A server that has no rule for TLS connections names that file in every language.
  return error.code === CODE.notAuthorized && !error.message.includes("pg_hba");
}

/** Reads the files that the login names. They may be renewed at any time. @throws {Rejection} */
export function readSecrets({ url, passwordFile }: Login) {
  const [ca, cert, key] = (["sslrootcert", "sslcert", "sslkey"] as const).map((name) => readText(name, url[name]));
  if (ca?.includes("CERTIFICATE-----") === false) throw new Rejection("sslrootcert must be a PEM file of certificates");
  const inFile = url.password ? undefined : passwordIn(readText(PASSWORD_FILE, passwordFile));
  try {
    const secureContext = ca || cert ? createSecureContext({ ca, cert, key }) : undefined;
    return { password: inFile ?? url.password, passwordHint: passwordFileHint(inFile), secureContext };
  } catch (cause) {
    throw new Rejection(`sslcert and sslkey must be a PEM certificate and its unencrypted key (${codeOf(cause)})`);
  }
}

type Secrets = ReturnType<typeof readSecrets>;

function readText(name: string, path: string): string | undefined {
  if (path === "") return undefined;
  try {
    return decodeExactText(readFileSync(path));
  } catch (error) {
    throw new Rejection(`${name}: cannot read ${showSecretPath(path)}: ${credentialErrorReason(error)}`);
  }
}

/** `prefer` and `allow` try with and without TLS, in opposite orders, but not after a certificate was rejected. */
async function connectTo(host: PostgresHost, login: Login, secrets: Secrets): Promise<Client> {
  const { sslmode, sslrootcert } = login.url;
  const checksName = sslmode === "verify-full";
  const tls: ConnectionOptions = {
    ...(secrets.secureContext && { secureContext: secrets.secureContext }),
    ...(isIP(host.host) === 0 && { servername: host.host }),
    rejectUnauthorized: checksName || sslrootcert !== "",
    checkServerIdentity: (_name, certificate) => (checksName ? checkServerIdentity(host.host, certificate) : undefined),
  };
  const orders: Partial<Record<typeof sslmode, ReadonlyArray<typeof tls | undefined>>> = {
    disable: [undefined],
    allow: [undefined, tls],
    prefer: [tls, undefined],
  };
  const tries = host.host.startsWith("/") ? [undefined] : (orders[sslmode] ?? [tls]);
  const failures: unknown[] = [];
  const signal: AbortSignal = AbortSignal.timeout(login.timeoutMs);
  for (const options of tries) {
    try {
      return await logIn(await openSocket(host, options, signal), login, secrets);
    } catch (thrown) {
      const error = signal.aborted && codeOf(thrown) === "ABORT_ERR" ? connectTimedOut(login.timeoutMs) : thrown;
      if (options !== undefined && isCertificateFailure(error, login.url)) throw error;
      if (!(error instanceof NoTls && tries.length > 1)) failures.push(error);
      if (signal.aborted || (error instanceof Error && "syscall" in error && error.syscall !== "read")) break;
    }
  }
  throw mostSpecific(failures);
}

async function logIn(socket: Socket, { url, timeoutMs }: Login, { password, passwordHint }: Secrets): Promise<Client> {
  const isEncrypted = socket instanceof TLSSocket;
  if (url.channelBinding === "require") requireChannelBinding(socket);
  const client = new Client({
    stream: () => socket,
    ssl: false,
    user: url.user,
    database: url.database,
    application_name: url.applicationName || "onceward",
    options: url.options,
    enableChannelBinding: isEncrypted && url.channelBinding !== "disable",
    connectionTimeoutMillis: timeoutMs,
    keepAlive: true,
    keepAliveInitialDelayMillis: KEEP_ALIVE_MS,
    password: () => {
      if (password !== "") return password;
      throw new Rejection(`the server needs a password: put it in the URL, or set ${PASSWORD_FILE}${passwordHint}`);
    },
  });
  client.setTypeParser(BYTEA, parseBytea);
  client.on("error", () => {}); // a query fails with the same error
  try {
    await client.connect();
    // `pg` still reads the messages that came together with a rejected one.
    if (socket.errored) throw socket.errored;
    return client;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

type Role = "writable" | "read-only" | "replica";

async function roleOf(client: Client, { timeoutMs }: Login): Promise<Role | undefined> {
  const stopTimer = runAfter(timeoutMs, () => void client.end());
  try {
    const { rows } = await client.query<{ role: Role }>(`SELECT CASE WHEN pg_is_in_recovery() THEN 'replica'
      WHEN current_setting('transaction_read_only')::boolean THEN 'read-only' ELSE 'writable' END AS role`);
    return rows[0]?.role;
  } finally {
    stopTimer();
  }
}

/** A server's verdict on the login says more than its verdict on the transport, and that more than a network error. */
function mostSpecific(failures: readonly unknown[]): unknown {
  const verdicts = failures.filter((error) =>
    [DatabaseError, Rejection, OnReplica].some((kind) => error instanceof kind),
  );
  return verdicts.find((error) => codeOf(error) !== CODE.notAuthorized) ?? verdicts[0] ?? failures.at(-1);
}
