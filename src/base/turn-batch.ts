/** Further requests of a turn do not wait, so a long turn retains few of them. */
const SIZE_MAX = 256;
/** After a request has waited alone, this many do not wait. */
const SKIPPED = 8;

/**
 * Lets concurrent requests take one step together, at the end of the event loop's turn. Node otherwise runs each
 * request through all layers before it reads the next, which takes more CPU. See docs/adr/0014-runtime-tuning.md.
 */
export class TurnBatch {
  #end: Promise<void> | undefined;
  #size = 0;
  #skipsLeft = SKIPPED;

  /** Resolves at the end of the turn. Returns undefined if the caller should continue immediately. */
  join(): Promise<void> | undefined {
    if (this.#skipsLeft > 0) {
      this.#skipsLeft--;
      return undefined;
    }
    if (++this.#size > SIZE_MAX) return undefined;
    this.#end ??= new Promise((resolve) => setImmediate(this.#close, resolve));
    return this.#end;
  }

  readonly #close = (resolve: () => void): void => {
    if (this.#size === 1) this.#skipsLeft = SKIPPED;
    this.#size = 0;
    this.#end = undefined;
    resolve();
  };
}
