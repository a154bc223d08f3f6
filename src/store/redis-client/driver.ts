import type { SecureContext } from "node:tls";
import { Redis } from "ioredis";
import type { Random } from "../../base/random.ts";
import type { DurationMs } from "../../base/units.ts";
import { EncodedCommand, encode } from "./encoded.ts";
import { ReplyTimer } from "./reply-timer.ts";
import type { RedisEndpoint } from "./url.ts";

/** Secrets that are not part of the URL. */
interface Secrets {
  /** Trusted CAs and client certificate for TLS; undefined = the defaults of Node. */
  readonly secureContext: SecureContext | undefined;
  /** Used if the URL has no password. */
  readonly password: string | undefined;
  readonly sentinelPassword?: string | undefined;
}

export interface DriverDeps {
  readonly endpoint: RedisEndpoint;
  readonly commandTimeout: DurationMs;
  readonly connectTimeout: DurationMs;
  readonly random: Random;
  /** Called at each connection, since files may be renewed; absent = there are none. */
  readonly secrets?: (() => Secrets) | undefined;
  /** Called when the server has accepted the login and the database: from then on commands may be sent. */
  readonly onReady: () => void;
  /** Called if a password was sent to a server that wants none. */
  readonly onNeedlessLogin?: () => void;
  /** Called when a connection, or an attempt at one, has ended; `fault` is the first error of it, if there was one. */
  readonly onDown: (fault: unknown) => void;
}

/** Thrown when Redis refuses the database that the URL names. */
export class DatabaseRefusal extends Error {}

const RECONNECT_MS_MIN = 50;
const RECONNECT_MS_MAX = 1000;
const RECONNECT_JITTER_MS = 100;

/** Idle time before TCP keep-alive, which notices a server that vanished without closing the connection, ms. */
const KEEP_ALIVE_MS = 5000;

/**
 * Creates a connection to Redis that, once `connect` was called, reconnects by itself. The driver never sends a command
 * twice: a script whose reply was lost may have run, so only the caller, who gets a fault, may decide to call again.
 * `maxRetriesPerRequest` 0 makes a lost connection settle the commands in flight; the driver's own time-outs are not
 * used, see reply-timer.ts. There is no offline queue, since a queued call would run after its caller gave up. RESP2
 * suffices for all our commands, and every proxy speaks it.
 *
 * Login and database are sent by us: the driver would go on in database 0 if the one in the URL were refused.
 */
export function newDriver(deps: DriverDeps): Redis {
  const { db: _db, username: _username, password: _password, ...where } = deps.endpoint.options;
  let failures = 0; // since the connection was last ready
  let fault: unknown;
  const tls = where.tls && {
    ...where.tls,
    get secureContext() {
      return deps.secrets?.().secureContext; // read by the driver at each attempt
    },
  };
  const redis = new Redis({
    ...where,
    ...(tls && { tls }),
    ...(deps.endpoint.discovery && { Connector: deps.endpoint.discovery.Connector }),
    protocol: 2,
    lazyConnect: true,
    disableClientInfo: true, // it would be sent before the login
    enableReadyCheck: false, // the first probe finds out whether the server is ready
    enableOfflineQueue: false,
    maxRetriesPerRequest: 0,
    autoResendUnfulfilledCommands: false,
    autoResubscribe: false,
    enableAutoPipelining: false,
    connectTimeout: deps.connectTimeout,
    keepAlive: KEEP_ALIVE_MS,
    retryStrategy: () => {
      failures += 1;
      const pauseMs = Math.min(RECONNECT_MS_MIN * 2 ** Math.min(failures, 10), RECONNECT_MS_MAX);
      return pauseMs + deps.random() * RECONNECT_JITTER_MS;
    },
  });
  // The driver handles only a socket's first error. A TLS socket can have more, which would end the process.
  const ignoreLaterErrors = () => void redis.stream?.off("error", ignore).on("error", ignore);
  redis.on("connecting", () => setImmediate(ignoreLaterErrors));
  redis.on("error", (error) => {
    fault ??= error;
    ignoreLaterErrors();
  });
  redis.on("ready", async () => {
    const { stream } = redis; // another one after each reconnection
    try {
      const onSilent = () => {};
      await new ReplyTimer({ timeout: deps.commandTimeout, onSilent }).wait(greet(redis, deps));
    } catch (refusal) {
      if (redis.stream !== stream || redis.status !== "ready") return;
      fault = refusal;
      return redis.disconnect(true);
    }
    if (redis.stream !== stream || redis.status !== "ready") return;
    failures = 0;
    deps.onReady();
  });
  redis.on("close", () => {
    const said = fault;
    fault = undefined;
    deps.onDown(said);
  });
  return redis;
}

function ignore(): void {}

/** Sends login and database together: if the first is refused, so is the second. */
async function greet(redis: Redis, { endpoint, secrets, onNeedlessLogin }: DriverDeps): Promise<void> {
  const { db = 0, username, password = secrets?.().password } = endpoint.options;
  const greeting: Promise<unknown>[] = [];
  if (username !== undefined || password !== undefined) {
    const login = [...(username === undefined ? [] : [username]), password ?? ""];
    greeting.push(
      send(redis, "auth", ...login).catch((refusal) => {
        if (!isNeedless(refusal)) throw refusal;
        onNeedlessLogin?.();
      }),
    );
  }
  if (db !== 0) greeting.push(send(redis, "select", String(db)).catch(asDatabaseRefusal));
  await Promise.all(greeting);
}

function send(redis: Redis, name: string, ...args: readonly string[]): Promise<unknown> {
  const command = new EncodedCommand(name, encode(name, args));
  return redis.sendCommand(command) as Promise<unknown>; // typed `unknown`; it is a promise
}

function isNeedless(refusal: unknown): boolean {
  return refusal instanceof Error && /without any password configured|no password is set/.test(refusal.message);
}

/** @throws always: a {@link DatabaseRefusal} for ERR; other codes mean that a login or a right is missing. */
function asDatabaseRefusal(refusal: unknown): never {
  throw refusal instanceof Error && refusal.message.startsWith("ERR ") ? new DatabaseRefusal(refusal.message) : refusal;
}
