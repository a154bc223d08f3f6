/** How many numbers are kept. If a sidecar loses more writes, its gap window starts at its last surviving one. */
export const RECENT_WRITES_MAX = 64;

/** The numbers of this process's acknowledged writes to one shard. A write's number is its time in µs. */
export class WriteHistory {
  #first = 0;
  readonly #recent: number[] = [];

  /** 0 if there is none. */
  get last(): number {
    return this.#recent.at(-1) ?? 0;
  }

  add(number: number): void {
    if (number <= this.last) return;
    this.#first ||= number;
    if (this.#recent.push(number) > RECENT_WRITES_MAX) this.#recent.shift();
  }

  /** The write that followed this one. If that is no longer known, the result is lower. */
  after(number: number): number {
    const index = this.#recent.findIndex((one) => one > number);
    const next = index > 0 ? this.#recent[index] : undefined;
    return next ?? Math.max(number, this.#first);
  }
}
