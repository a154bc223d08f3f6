/** Most calls in one batch. Redis serves nobody else while it runs one. */
const CALLS_MAX = 100;
/** A batch of this size takes no more calls. */
const BYTES_MAX = 256 * 1024;

interface Batch<Call, Reply> {
  readonly calls: Call[];
  readonly replies: PromiseWithResolvers<readonly Reply[]>;
  bytes: number;
}

/** Collects the calls of one event-loop turn, and sends those of each group together. */
export class TurnBatches<Call, Reply> {
  readonly #send: (calls: readonly [Call, ...Call[]]) => Promise<readonly Reply[]>;
  #open = new Map<string, Batch<Call, Reply>>();

  /** @param send returns one reply per call */
  constructor(send: (calls: readonly [Call, ...Call[]]) => Promise<readonly Reply[]>) {
    this.#send = send;
  }

  add(call: Call, { group = "", bytes }: { readonly group?: string; readonly bytes: number }): Promise<Reply> {
    if (this.#open.size === 0) setImmediate(() => this.#flush());
    const batch: Batch<Call, Reply> = this.#open.get(group) ?? {
      calls: [],
      replies: Promise.withResolvers(),
      bytes: 0,
    };
    this.#open.set(group, batch);
    const index = batch.calls.push(call) - 1;
    batch.bytes += bytes;
    if (batch.calls.length >= CALLS_MAX || batch.bytes >= BYTES_MAX) {
      this.#open.delete(group);
      this.#sendBatch(batch);
    }
    return batch.replies.promise.then((replies) => replies[index] as Reply); // there is one per call
  }

  #flush(): void {
    const batches = this.#open;
    this.#open = new Map();
    for (const batch of batches.values()) this.#sendBatch(batch);
  }

  #sendBatch({ calls, replies }: Batch<Call, Reply>): void {
    replies.resolve(this.#send(calls as [Call, ...Call[]])); // a batch is created with its first call
  }
}
