import { OncewardError } from "../../base/errors.ts";
import { DEFAULT_FORMAT, type StoreFormat } from "../../domain/store-format.ts";
import type { FormatCheck, StoreFormats } from "../port.ts";
import { RETRY_AFTER_MS } from "../redis-client/connection.ts";
import type { Shard } from "./shards/shard.ts";
import type { ShardSet } from "./shards/shard-set.ts";

/** The format of a Redis store. Each shard has its own, and they differ only after an interrupted upgrade. */
export class RedisFormats implements StoreFormats {
  readonly max: StoreFormat;
  readonly #shards: ShardSet;

  constructor(shards: ShardSet) {
    this.max = shards.all[0]?.monitor.format.range.max ?? DEFAULT_FORMAT;
    this.#shards = shards;
  }

  current(): StoreFormat | undefined {
    return this.#shards.all.map(({ monitor }) => monitor.format.served).sort()[0]; // undefined sorts last
  }

  async check(): Promise<FormatCheck> {
    const shards = this.#served();
    const found = await Promise.all(shards.map(checkShard));
    const [format = DEFAULT_FORMAT] = found.map((one) => one.format).sort();
    const lists = found.map(({ oldSidecars }) => oldSidecars);
    // A sidecar writes to all lanes of a cluster, so one lane's list is enough.
    const oldSidecars = shards[0]?.keys.isLane ? lists.reduce((a, b) => (b.length > a.length ? b : a)) : lists.flat();
    return { format, oldSidecars };
  }

  /** The first shard goes first: a running copy watches it. */
  async upgrade(): Promise<void> {
    for (const shard of this.#served()) {
      const { monitor } = shard;
      if (!(await monitor.format.upgrade(3, (...call) => shard.runDurably(...call)))) throw changedMeanwhile(shard);
      if (monitor.forbidsFailOpen) monitor.probe(); // it may have waited for this format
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
  if (format === undefined || format === 1) throw changedMeanwhile(shard);
  const lastWrites = format < 3 ? await shard.monitor.format.oldSidecars(3) : [];
  return { format, oldSidecars: lastWrites.map((lastWriteAt) => ({ shard: shard.name, lastWriteAt })) };
}

function changedMeanwhile({ name, monitor }: Shard): OncewardError {
  monitor.probe();
  const message = `shard ${name} has lost or changed its stamp: check \`onceward info\`, then retry`;
  return new OncewardError("STORE_UNAVAILABLE", message, { shard: name, retryAfterMs: RETRY_AFTER_MS });
}
