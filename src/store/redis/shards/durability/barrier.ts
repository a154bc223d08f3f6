/**
 * Holds the replies of one server until its replicas have the data (ONCEWARD_DURABILITY). Replication keeps the order
 * of writes, so one write followed by WAIT on the same connection confirms everything that earlier commands wrote or
 * read. The write is necessary: from Redis 7.2 on, WAIT after a read succeeds even if the replicas are frozen.
 *
 * That write and its WAIT are called the barrier.
 */

import { OncewardError } from "../../../../base/errors.ts";
import type { DurationMs } from "../../../../base/units.ts";
import { type Durability, formatDurability } from "../../../../config/redis/durability.ts";
import { type Connection, RETRY_AFTER_MS, refusalIn } from "../../../redis-client/connection.ts";
import { Refusal } from "../../../redis-client/refusal.ts";
import type { Script } from "../../../redis-client/script.ts";
import type { ShardKeys } from "../../scripts/keys.ts";
import type { StoreScripts } from "../../scripts/load.ts";
import { SEE_SERVICES, TURN_ON_AOF } from "../server-info.ts";
import { NOT_DURABLE } from "../state.ts";

const BARRIER_KEY = "onceward:barrier";
/** Errors that concern only the lane whose barrier key was written. */
const LANE_ERRORS: readonly string[] = ["MOVED", "ASK", "TRYAGAIN"];

const CONNECTION_LOST = new Refusal(NOT_DURABLE, "the connection to Redis failed before the write was confirmed");
const LANE_MOVING = new Refusal(NOT_DURABLE, "the lane moved to another node before the write was confirmed");

export interface BarrierDeps {
  /** The name of the shard, or the address of the cluster node. */
  readonly name: string;
  readonly connection: Connection;
  readonly durability: Durability;
  readonly commandTimeout: DurationMs;
  readonly scripts: Pick<StoreScripts, "barrier">;
  /** Requests a flush, which calls {@link Barrier.send}. */
  readonly requestFlush: () => void;
}

/** The reason why the writes are not confirmed; undefined if they are. */
type Result = Refusal | undefined;
/** The shards or lanes that wait for one WAIT. */
type Round = Map<ShardKeys, PromiseWithResolvers<Result>>;

export class Barrier {
  readonly #deps: BarrierDeps;
  #next: Round = new Map();
  #inFlight: Round | undefined;
  /** Why the last WAIT on this connection failed. */
  #lastFailure: Refusal | undefined;

  constructor(deps: BarrierDeps) {
    this.#deps = deps;
  }

  /** True while a WAIT blocks the connection. */
  get isWaiting(): boolean {
    return this.#inFlight !== undefined;
  }

  /** The error for a call that should not be sent, because it could not be confirmed; otherwise undefined. */
  rejection(): OncewardError | undefined {
    return this.#lastFailure && this.#error(this.#lastFailure);
  }

  /** Runs a script of the shard or lane with these keys, and returns its reply once that is confirmed. */
  async run(keys: ShardKeys, script: Script, command: Buffer): Promise<unknown> {
    let confirmed: Promise<Result> | undefined;
    // A script that is sent again after NOSCRIPT has missed its first barrier.
    const reply = await this.#deps.connection.runEncoded(script, command, () => {
      confirmed = this.confirm(keys);
    });
    const refusal = await confirmed;
    if (refusal !== undefined) throw this.#error(refusal);
    return reply;
  }

  /** Resolves when all commands sent so far on the current connection are confirmed, or with the reason why not. */
  confirm(keys: ShardKeys): Promise<Result> {
    const waiting = this.#next.get(keys) ?? Promise.withResolvers<Result>();
    this.#next.set(keys, waiting);
    this.#deps.requestFlush();
    return waiting.promise;
  }

  /** Sends the barrier write and WAIT, if anything waits for them. */
  send(): void {
    const round = this.#next;
    const [keys] = round.keys();
    if (keys === undefined || this.isWaiting) return;
    this.#next = new Map();
    this.#inFlight = round;
    void this.#writeAndWait(keys.fixed(BARRIER_KEY)).then((result) => {
      if (this.#inFlight !== round) return;
      this.#inFlight = undefined;
      if (LANE_ERRORS.includes(result?.code ?? "")) this.#retryWithout(round, keys);
      else for (const { resolve } of round.values()) resolve(result);
      this.#deps.requestFlush();
    });
  }

  /** Fails all waiting calls. The next connection may reach another server, whose WAIT would not cover their writes. */
  disconnected(): void {
    const rounds = [this.#inFlight, this.#next];
    this.#inFlight = undefined;
    this.#next = new Map();
    this.#lastFailure = undefined;
    for (const round of rounds) for (const { resolve } of round?.values() ?? []) resolve(CONNECTION_LOST);
    this.#deps.requestFlush();
  }

  /**
   * Repeats the barrier for all lanes except the one that is moving. That lane's calls have already run, so they fail
   * with `LANE_MOVING`: after MOVED they would be sent again.
   */
  #retryWithout(round: Round, moving: ShardKeys): void {
    for (const [keys, { resolve }] of round) {
      if (keys === moving) resolve(LANE_MOVING);
      else void this.confirm(keys).then(resolve);
    }
  }

  async #writeAndWait(key: string): Promise<Result> {
    const { connection, scripts } = this.#deps;
    const write = (sent: Promise<unknown>) => sent.then(() => undefined, reasonOf);
    const [unwritten, unconfirmed] = await Promise.all([write(connection.send("set", key, "")), this.#wait()]);
    if (unwritten === undefined) return this.#rememberResult(unconfirmed);
    if (unwritten.code !== "OOM") return unwritten;
    return (await write(connection.run(scripts.barrier, [key], []))) ?? this.#rememberResult(await this.#wait());
  }

  #rememberResult(result: Result): Result {
    if (result !== CONNECTION_LOST) this.#lastFailure = result;
    return result;
  }

  async #wait(): Promise<Result> {
    const { connection, durability, commandTimeout } = this.#deps;
    const timeoutMs = Math.ceil(commandTimeout / 2);
    try {
      const [local, replicas] =
        durability.kind === "synced"
          ? ((await connection.send("waitaof", 1, durability.replicas, timeoutMs)) as [number, number])
          : [1, Number(await connection.send("wait", durability.replicas, timeoutMs))];
      return local >= 1 && replicas >= durability.replicas ? undefined : tooFew(durability, { replicas, timeoutMs });
    } catch (error) {
      const refusal = refusalIn(error);
      return refusal === undefined ? CONNECTION_LOST : commandRejected(durability, refusal);
    }
  }

  #error(cause: Refusal): OncewardError {
    const { name: shard } = this.#deps;
    const details = { cause, shard, retryAfterMs: RETRY_AFTER_MS, refusal: cause.code, neverFailOpen: true };
    return new OncewardError("STORE_UNAVAILABLE", `shard ${shard} cannot confirm the call: ${cause.message}`, details);
  }
}

function reasonOf(error: unknown): Refusal {
  return refusalIn(error) ?? CONNECTION_LOST;
}

function tooFew(durability: Durability, { replicas, timeoutMs }: { replicas: number; timeoutMs: number }): Refusal {
  const counts = `${replicas} of ${durability.replicas} required replicas confirmed within ${timeoutMs} ms`;
  const setting = `ONCEWARD_DURABILITY=${formatDurability(durability)}`;
  const what = replicas < durability.replicas ? counts : `the master did not sync its AOF within ${timeoutMs} ms`;
  const fix =
    durability.kind === "synced"
      ? `restore the replicas, and set appendfsync always on every server; where AOF is off, ${TURN_ON_AOF}`
      : "restore or add a replica";
  return new Refusal(NOT_DURABLE, `${what} (${setting}): ${fix}`);
}

function commandRejected(durability: Durability, { code, message }: Refusal): Refusal {
  const setting = `ONCEWARD_DURABILITY=${formatDurability(durability)}`;
  if (code === "NOPERM") return new Refusal(code, `${message} for ${setting}`);
  const needs = durability.kind === "synced" ? "WAITAOF, Redis 7.2 or later and appendonly yes" : "WAIT";
  return new Refusal(NOT_DURABLE, `${setting} needs a master with ${needs}; ${message}; ${SEE_SERVICES}`);
}
