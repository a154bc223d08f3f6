import { OncewardError } from "../../base/errors.ts";
import { LATEST_FORMAT, type StoreFormat } from "../../domain/store-format.ts";
import type { FormatCheck, StoreFormats } from "../port.ts";
import { RETRY_AFTER_MS } from "../redis-client/connection.ts";
import type { Shard } from "./shards/shard.ts";
import type { ShardSet } from "./shards/shard-set.ts";

/** The format of a Redis store. Each shard has its own, and they differ only after an interrupted upgrade. */
export class RedisFormats implements StoreFormats {
  readonly #shards: ShardSet;

  constructor(shards: ShardSet) {
    this.#shards = shards;
  }

  current(): StoreFormat | undefined {
    return this.#shards.all.map(({ monitor }) => monitor.format.served).sort()[0]; // undefined sorts last
  }

  async check(): Promise<FormatCheck> {
    const found = await Promise.all(this.#served().map(checkShard));
    const format = found.some((one) => one.format === 1) ? 1 : LATEST_FORMAT;
    return { format, oldSidecars: found.flatMap(({ oldSidecars }) => oldSidecars) };
  }

  async upgrade(): Promise<void> {
    for (const shard of this.#served()) {
      const upgraded = await shard.monitor.format.upgrade((...call) => shard.runDurably(...call));
      if (!upgraded) throw changedMeanwhile(shard);
    }
  }

  /** @throws unless every shard is served, so that an upgrade does not start when it cannot finish. */
  #served(): Shard[] {
    return this.#shards.all.map((_, index) => {
      const shard = this.#shards.shardAt(index);
      if (!shard.monitor.isServed) throw shard.monitor.notServed();
      return shard;
    });
  }
}

async function checkShard(shard: Shard): Promise<FormatCheck> {
  const format = await shard.monitor.format.read();
  if (format === undefined) throw changedMeanwhile(shard);
  const lastWrites = format < LATEST_FORMAT ? await shard.monitor.format.oldSidecars() : [];
  return { format, oldSidecars: lastWrites.map((lastWriteAt) => ({ shard: shard.name, lastWriteAt })) };
}

function changedMeanwhile({ name, monitor }: Shard): OncewardError {
  monitor.probe();
  const message = `shard ${name} has lost or changed its stamp: check \`onceward info\`, then retry`;
  return new OncewardError("STORE_UNAVAILABLE", message, { shard: name, retryAfterMs: RETRY_AFTER_MS });
}
