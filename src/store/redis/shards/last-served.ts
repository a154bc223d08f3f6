/**
 * The generation is a random id of a shard's data, which changes after a loss. Each write has a number, its time in µs,
 * which the shard stores per sidecar.
 */
import { monotonicMs } from "../../../base/clock.ts";
import type { FencingToken } from "../../../base/units.ts";
import { readLosses } from "../../losses.ts";
import type { GapWindow } from "../../port.ts";
import type { ShardEvidence } from "./decide-state.ts";
import type { LastWrites } from "./last-writes.ts";
import { decideCoverage, decideMissingWrites } from "./loss-rule.ts";
import { INSPECT_EVERY_MS } from "./node.ts";
import type { ShardProbe } from "./probe.ts";
import { WriteHistory } from "./write-history.ts";

/** How long sidecars have after a restart or replacement of a server to check that their writes survived, ms. */
const SETTLE_MS = 2000;
/** The same if a proxy has kept the connection. The other sidecars then check only at their next inspection, ms. */
const PROXIED_SETTLE_MS = 2 * INSPECT_EVERY_MS;

/** What this process remembers of a shard that it has served, so that it can detect a loss. */
export class LastServed {
  /** The highest token ever issued here. After a loss, tokens continue above it, whatever the server's clock. */
  #highestToken = 0;
  #writes = new WriteHistory();
  /** The number that was last reserved for a write, so that two writes in flight have different ones. */
  #lastReserved = 0;
  #generation = "";
  /** The end of the last gap window when the shard was last served, ms; 0 if it had none. */
  #lastGapEnd = 0;
  /** When the shard was first found empty while other shards had data, by {@link monotonicMs}. */
  #emptySince: number | undefined;
  /**
   * The server's last seen run id, and when the sidecars' time to check it ends, by {@link monotonicMs}. `isProxied` is
   * true if the id changed on an unbroken connection.
   */
  #run = { id: "", settlesAt: 0, isProxied: false };
  /** The number of the connection on which the run id was last read. */
  #runConnection: number | undefined;
  #isSettled = false;

  get highestToken(): number {
    return this.#highestToken;
  }

  /** The number of this process's last acknowledged write to the current data; 0 if there is none. */
  get lastWrite(): number {
    return this.#writes.last;
  }

  /** True once every sidecar has had time to check its writes against the server's current run. */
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

  /**
   * Reserves the lowest number that the next write may get. Writes it into a script's first argument, followed by the
   * number of the last acknowledged write.
   */
  writeNumbers(state: Buffer, offset: number): void {
    this.#lastReserved = Math.max(this.#lastReserved, this.lastWrite) + 1;
    const end = state.writeBigUInt64BE(BigInt(this.#lastReserved), offset);
    state.writeBigUInt64BE(BigInt(this.lastWrite), end);
  }

  /** Notes that the write with this number was acknowledged. */
  noteWrite(number: number): void {
    this.#writes.add(number);
  }

  /** Notes that the shard is empty while other shards have data. Only the first time is kept. */
  noteEmpty(): void {
    this.#emptySince ??= monotonicMs();
  }

  /** Notes that the shard is served with this data from here on. */
  noteServed(generation: string, writes: LastWrites, gaps: readonly GapWindow[]): void {
    this.#lastGapEnd = gaps.at(-1)?.to ?? 0;
    if (generation === this.#generation) return;
    // The loss that was just recorded also covers the sidecars that are gone. Waiting for them would report it again.
    if (this.#run.isProxied && this.#generation !== "") {
      this.#run.settlesAt = 0;
      this.#isSettled = true;
    }
    // A missing write has now been reported. One that is there can still be lost in the next failover.
    if (writes.own < this.lastWrite) this.#writes = new WriteHistory();
    this.#generation = generation;
  }

  /** Notes the run id that the server has reported on the connection with this number. */
  noteRun(id: string, connection: number): void {
    const isProxied = connection === this.#runConnection;
    this.#runConnection = connection;
    if (id === this.#run.id) return;
    this.#run = { id, isProxied, settlesAt: monotonicMs() + (isProxied ? PROXIED_SETTLE_MS : SETTLE_MS) };
  }

  /**
   * Compares a probe with what is remembered. `lastWrite` is the value of {@link lastWrite} before the probe began.
   * `isStillEmpty` is true once the shard has been empty for `emptyForMs`. Call {@link noteRun} first.
   */
  compare(
    probe: ShardProbe,
    { lastWrite, emptyForMs }: { readonly lastWrite: number; readonly emptyForMs: number },
  ): Pick<
    ShardEvidence,
    "servedGeneration" | "missingSince" | "unrecorded" | "isStillEmpty" | "isSettled" | "isProxied"
  > {
    if (probe.identity.kind !== "empty") this.#emptySince = undefined;
    const { id, settlesAt, isProxied } = this.#run;
    const { lastRun, writes, now } = probe;
    this.#isSettled = lastRun === undefined || id === "" || lastRun.id === id || monotonicMs() >= settlesAt;
    const ownWrites = { own: writes.own, next: this.#writes.after(writes.own), lastWrite };
    const losses = readLosses(probe.losses.toString());
    return {
      servedGeneration: this.#generation === "" ? undefined : this.#generation,
      missingSince: decideMissingWrites(ownWrites, writes).since,
      unrecorded: decideCoverage(ownWrites, { losses, lastGapEnd: this.#lastGapEnd, now }).unrecorded,
      isStillEmpty: this.#emptySince !== undefined && monotonicMs() - this.#emptySince >= emptyForMs,
      isSettled: this.#isSettled,
      isProxied,
    };
  }
}
