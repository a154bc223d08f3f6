/**
 * A probe reads a shard's metadata and its server's settings. The generation is a random id of a shard's data, which
 * changes after a loss. Each write has a number, its time in µs, which the shard stores per sidecar.
 */
import { monotonicMs } from "../../../base/clock.ts";
import { type EpochMs, epochMs, type FencingToken } from "../../../base/units.ts";
import type { ShardEvidence } from "./decide-state.ts";
import type { LastWrites } from "./last-writes.ts";
import type { ShardProbe } from "./probe.ts";

/** How long sidecars have after a restart or replacement of a server to check that their writes survived, ms. */
const SETTLE_MS = 2000;

/** What this process remembers of a shard that it has served, so that it can detect a loss. */
export class LastServed {
  /** The highest token ever issued here. After a loss, tokens continue above it, whatever the server's clock. */
  #highestToken = 0;
  /** The number of this process's last acknowledged write to the current data; 0 if there is none. */
  #lastWrite = 0;
  /** The number that was last reserved for a write, so that two writes in flight have different ones. */
  #lastReserved = 0;
  #generation = "";
  /** When the shard was first found empty while other shards had data, by {@link monotonicMs}. */
  #emptySince: number | undefined;
  /** The server's last seen run id, and since when it has had it, by {@link monotonicMs}. */
  #run = { id: "", since: 0 };
  #isSettled = false;

  get highestToken(): number {
    return this.#highestToken;
  }

  get lastWrite(): number {
    return this.#lastWrite;
  }

  /** True once every sidecar has had {@link SETTLE_MS} to check its writes against the server's current run. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** The generation of the data that was served last; empty if none was. */
  get generation(): string {
    return this.#generation;
  }

  noteToken(token: FencingToken): void {
    this.#highestToken = Math.max(this.#highestToken, Number(token)); // a time in µs, exact as a double
  }

  /** Reserves the lowest number that the next write may get. */
  nextWrite(): number {
    this.#lastReserved = Math.max(this.#lastReserved, this.#lastWrite) + 1;
    return this.#lastReserved;
  }

  /** Notes that the write with this number was acknowledged. */
  noteWrite(number: number): void {
    this.#lastWrite = Math.max(this.#lastWrite, number);
  }

  /** Notes that the shard is empty while other shards have data. Only the first time is kept. */
  noteEmpty(): void {
    this.#emptySince ??= monotonicMs();
  }

  /** Notes that the shard is served with this data from here on. */
  noteServed(generation: string): void {
    if (generation !== this.#generation) this.#lastWrite = 0;
    this.#generation = generation;
  }

  /**
   * Compares a probe with what is remembered. `lastWrite` is the value of {@link lastWrite} before the probe began.
   * `isStillEmpty` is true once the shard has been empty for `emptyForMs`.
   */
  compare(
    probe: ShardProbe,
    { lastWrite, emptyForMs }: { readonly lastWrite: number; readonly emptyForMs: number },
  ): Pick<ShardEvidence, "servedGeneration" | "missingSince" | "isStillEmpty" | "isSettled"> {
    if (probe.identity.kind !== "empty") this.#emptySince = undefined;
    const id = probe.facts?.runId ?? "";
    if (id !== this.#run.id) this.#run = { id, since: monotonicMs() };
    const { lastRun } = probe;
    this.#isSettled =
      lastRun === undefined || id === "" || lastRun.id === id || monotonicMs() - this.#run.since >= SETTLE_MS;
    return {
      servedGeneration: this.#generation === "" ? undefined : this.#generation,
      missingSince: missingSince(probe.writes, lastWrite),
      isStillEmpty: this.#emptySince !== undefined && monotonicMs() - this.#emptySince >= emptyForMs,
      isSettled: this.#isSettled,
    };
  }
}

/**
 * Since when acknowledged writes may be missing; undefined if this process's last write is there, and so all earlier
 * ones. Otherwise everything after the latest older write that survived may be missing. A write with a higher number
 * than ours was made after the loss, and proves nothing.
 */
function missingSince({ own, before, latest }: LastWrites, lastWrite: number): EpochMs | undefined {
  if (own >= lastWrite) return undefined;
  const kept = [before, latest].find((number) => number > 0 && number <= lastWrite) ?? own;
  return epochMs(Math.floor(Math.max(own, kept) / 1000));
}
