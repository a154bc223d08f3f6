import { setTimeout as pause } from "node:timers/promises";
import { Redis } from "ioredis";
import { locationOf } from "../../src/domain/address.ts";
import { recordKey } from "../../src/store/redis/scripts/keys.ts";
import { recordAt } from "../load/payloads.ts";
import { spread } from "../statistics.ts";

/** Records whose memory is asked for one by one. */
const SAMPLES = 200;
const LOOK_EVERY_MS = 50;

/** Asks a Redis about itself. */
export class RedisInfo {
  readonly #redis: Redis;

  constructor(socket: string) {
    this.#redis = new Redis({ path: socket });
    // The call that meets a fault rejects with it.
    this.#redis.on("error", () => {});
  }

  usedMemory(): Promise<number> {
    return this.#number("memory", "used_memory");
  }

  keys(): Promise<number> {
    return this.#redis.dbsize();
  }

  /** Median of what Redis says of single records, of their keys included, bytes. */
  async memoryOfRecord(records: number): Promise<number> {
    const every = Math.max(1, Math.floor(records / SAMPLES));
    const numbers = Array.from({ length: Math.min(SAMPLES, records) }, (_, index) => index * every);
    const sizes = await Promise.all(
      numbers.map((number) => this.#redis.call("MEMORY", "USAGE", recordKey(locationOf(recordAt(number).address)))),
    );
    return spread(sizes.map(Number)).median;
  }

  /** Deletes all expired keys now. Redis does so when SCAN visits them. */
  async deleteExpired(): Promise<void> {
    await this.#redis.scanStream({ count: 1000 }).toArray();
  }

  /** Deletes all keys and returns the bytes that this frees. In one transaction, no client buffer changes meanwhile. */
  async flush(): Promise<number> {
    const replies = await this.#redis.multi().info("memory").flushall("SYNC").info("memory").exec();
    const usedAt = (index: number) => numberIn(String(replies?.[index]?.[1]), "used_memory");
    return usedAt(0) - usedAt(2);
  }

  /** Has everything written to an append-only file, anew and whole, and waits until it is. */
  async persist(signal: AbortSignal): Promise<void> {
    await this.#redis.config("SET", "appendonly", "yes");
    while ((await this.#number("persistence", "aof_rewrite_in_progress")) !== 0) {
      await pause(LOOK_EVERY_MS, undefined, { signal });
    }
    const said = await this.#redis.info("persistence");
    if (!/^aof_last_bgrewrite_status:ok/m.test(said)) throw new Error("Redis could not write its append-only file");
  }

  /** Nothing more is written to a file, as everywhere else in a run. */
  async forgetFile(): Promise<void> {
    await this.#redis.config("SET", "appendonly", "no");
  }

  close(): void {
    this.#redis.disconnect();
  }

  async #number(section: string, name: string): Promise<number> {
    return numberIn(await this.#redis.info(section), name);
  }
}

function numberIn(info: string, name: string): number {
  return Number(new RegExp(`^${name}:(\\d+)`, "m").exec(info)?.[1] ?? Number.NaN);
}
