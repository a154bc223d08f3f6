/** Lets an operator confirm the shards that strict mode does not serve because they are empty or have lost writes. */
export interface LossConfirmation {
  /** Does no I/O. */
  waiting(): ReadonlyArray<{ readonly name: string; readonly reason: string }>;
  /** Confirms these shards, and waits a few seconds at most until they are served. */
  accept(names: readonly string[]): Promise<void>;
}
