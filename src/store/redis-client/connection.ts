import type { Redis } from "ioredis";
import { OncewardError } from "../../base/errors.ts";
import { runEvery } from "../../base/wait.ts";
import { type DriverDeps, newDriver } from "./driver.ts";
import { type Argument, EncodedCommand, encode, encodeScript } from "./encoded.ts";
import { LOGIN_CODES, Refusal, refusalOf, type ServerRef, whyDown } from "./refusal.ts";
import { ReplyTimeout, ReplyTimer } from "./reply-timer.ts";
import type { Script } from "./script.ts";

export interface ConnectionDeps extends Omit<DriverDeps, "onDown">, ServerRef {
  /** Name of the shard or node, for faults. */
  readonly name: string;
  /** Called when the connection, or an attempt at one, has ended. */
  readonly onDown: (why: Refusal) => void;
  /** Called with the server's or the driver's own error for each command that fails. Only cluster nodes have it. */
  readonly onError?: (error: unknown) => void;
}

/** Returns the refusal behind a fault; undefined if the server gave no answer at all. */
export function refusalIn(fault: unknown): Refusal | undefined {
  const { cause } = fault instanceof OncewardError ? fault : {};
  return cause instanceof Refusal ? cause : undefined;
}

/** True if no answer came in time although the connection stands. */
export function isTimeout(fault: unknown): boolean {
  const { cause } = fault instanceof OncewardError ? fault : {};
  return cause instanceof ReplyTimeout;
}

/** When callers should try again after a fault, ms: most reconnections take less. */
export const RETRY_AFTER_MS = 250;

/** One connection to one Redis, which reconnects by itself. No other code sends commands. */
export class Connection {
  /** True if the last trial showed that a script may use keys that are not in its KEYS. */
  allowsUndeclaredKeys = false;
  readonly #name: string;
  readonly #server: ServerRef;
  readonly #onError: ConnectionDeps["onError"];
  readonly #redis: Redis;
  readonly #timer: ReplyTimer;
  readonly #loading = new Map<string, Promise<unknown>>();
  /** True once login and database are accepted. Until then nothing is sent. */
  #ready = false;
  /** Set if this side has closed the connection because no reply came. The driver reports no error then. */
  #silence: ReplyTimeout | undefined;
  #preloaded = false;
  #keepAwakeMs = 0;
  #stopKeepingAwake = () => {};

  constructor(deps: ConnectionDeps) {
    this.#name = deps.name;
    this.#server = { ...deps, isClusterNode: deps.onError !== undefined };
    this.#onError = deps.onError;
    const onSilent = () => {
      this.#silence = new ReplyTimeout("the server is silent");
      this.reconnect();
    };
    this.#timer = new ReplyTimer({ timeout: deps.commandTimeout, onSilent });
    this.#redis = newDriver({
      ...deps,
      onReady: () => {
        this.#ready = true;
        this.#silence = undefined;
        this.#preloaded = false;
        deps.onReady();
      },
      onDown: (fault) => {
        this.#ready = false;
        const why = whyDown(fault ?? this.#silence, deps);
        this.#silence = undefined;
        deps.onDown(why);
      },
    });
  }

  open(): void {
    this.#redis.connect().catch(() => {}); // reported by onDown, and tried again by itself
  }

  /**
   * Sends one command. Byte strings in the reply are Buffers. Every fault, errors of the server too, is
   * STORE_UNAVAILABLE.
   */
  async send(name: string, ...args: readonly Argument[]): Promise<unknown> {
    try {
      return await this.#write(name, encode(name, args));
    } catch (cause) {
      throw this.#unavailable(cause);
    }
  }

  /** Runs a script at most once. After STORE_UNAVAILABLE it is not known whether it ran. */
  run(script: Script, keys: readonly string[], args: readonly Argument[]): Promise<unknown> {
    return this.runEncoded(script, encodeScript(script, keys, args));
  }

  /** Like {@link run}, with the whole EVALSHA of that script as bytes. `onSend` is called each time it is sent. */
  async runEncoded(script: Script, command: Buffer, onSend?: () => void): Promise<unknown> {
    try {
      onSend?.();
      return await this.#write("evalsha", command);
    } catch (cause) {
      if (!isNoScript(cause)) throw this.#unavailable(cause);
    }
    // The server did not know the script, so it has not run. In no other case may a command be sent again.
    await this.load(script);
    try {
      onSend?.();
      return await this.#write("evalsha", command);
    } catch (cause) {
      throw this.#unavailable(cause);
    }
  }

  /** Loads a script into the server. Calls that need it at the same time load it once. */
  async load(script: Script): Promise<void> {
    const loading = this.#loading.get(script.sha) ?? this.send("script", "LOAD", script.text);
    this.#loading.set(script.sha, loading);
    try {
      await loading;
    } finally {
      this.#loading.delete(script.sha);
    }
  }

  /** Loads scripts before calls need them, once in each connection. */
  preload(scripts: readonly Script[]): void {
    if (this.#preloaded) return;
    this.#preloaded = true;
    for (const script of scripts) this.load(script).catch(() => {}); // a call that misses it loads it
  }

  /** A clock that stops while this process is held up, ms: measures how long answers take. */
  get ranMs(): number {
    return this.#timer.ranMs();
  }

  /** Sends a command every so many ms, for servers that close idle connections; 0 = never. */
  keepAwake(everyMs: number): void {
    if (everyMs === this.#keepAwakeMs) return;
    this.#keepAwakeMs = everyMs;
    this.#stopKeepingAwake();
    const ping = () => void this.send("time").catch(() => {}); // a lost connection is reported by onDown
    this.#stopKeepingAwake = everyMs === 0 ? () => {} : runEvery(everyMs, ping);
  }

  close(): void {
    this.#stopKeepingAwake();
    this.#redis.disconnect();
    this.#server.endpoint.discovery?.close();
  }

  /** Closes the connection, and connects to the server that its address leads to by then. */
  reconnect(): void {
    this.#ready = false;
    this.#redis.disconnect(true);
  }

  /** Sends the commands of `act` in one write, so that the server mostly reads them in one. */
  corked<T>(act: () => T): T {
    const { stream } = this.#redis; // another one after each reconnection
    stream?.cork();
    try {
      return act();
    } finally {
      stream?.uncork();
    }
  }

  /**
   * Returns the fault of a call that the server has answered with this error.
   * @param isFromScript true if a script returned it, so that it cannot come from a proxy whose server is down
   */
  refused(message: string, isFromScript = false): OncewardError {
    const cause = refusalOf(message, this.#server);
    const neverFailOpen =
      cause.isUnsupported || LOGIN_CODES.includes(cause.code) || (isFromScript && !cause.isTransient);
    const details = { cause, shard: this.#name, retryAfterMs: RETRY_AFTER_MS, refusal: cause.code, neverFailOpen };
    return new OncewardError("STORE_UNAVAILABLE", `shard ${this.#name} rejected the call: ${cause.message}`, details);
  }

  #write(name: string, bytes: Buffer): Promise<unknown> {
    if (!this.#ready) return Promise.reject(new Error("it is not connected"));
    const answer = this.#redis.sendCommand(new EncodedCommand(name, bytes)) as Promise<unknown>; // typed `unknown`
    return this.#timer.wait(answer);
  }

  #unavailable(fault: unknown): OncewardError {
    if (fault instanceof OncewardError) return fault;
    this.#onError?.(fault);
    if (fault instanceof Error && fault.name === "ReplyError") return this.refused(fault.message);
    const cause = fault instanceof Error && !(fault instanceof ReplyTimeout) ? withoutArguments(fault) : fault;
    const details = { cause, shard: this.#name, retryAfterMs: RETRY_AFTER_MS };
    return new OncewardError("STORE_UNAVAILABLE", `shard ${this.#name} did not respond`, details);
  }
}

function isNoScript(fault: unknown): boolean {
  return fault instanceof Error && fault.message.startsWith("NOSCRIPT");
}

/** Drops the command that the driver attaches to its errors: it has keys and payloads, which no log may show. */
function withoutArguments(fault: Error): Error {
  const cause = new Error(fault.message);
  cause.name = fault.name;
  return cause;
}
