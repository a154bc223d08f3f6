import type { RecordAddress, StreamAddress } from "../../src/domain/address.ts";
import type { Stream } from "../../src/domain/stream.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";

/** A store under a clock that only the test moves. */
export interface Harness {
  readonly store: IdempotencyStore;
  /** The store's clock, in whole microseconds since 1970. It starts at the machine's time. */
  nowUs(): number;
  /** Moves the store's clock by that many milliseconds; a negative step is a clock set back. */
  advance(ms: number): Promise<void>;
  /** Deletes one record without a trace, as a failover would, bypassing the store's code. */
  lose(address: RecordAddress): Promise<void>;
  /** Makes the store record a possible loss of everything it acknowledged between `from` (ms on its clock) and now. */
  noticeLoss(from: number): Promise<void>;
  /** Overwrites a stream's state, bypassing the store's code. Undefined deletes the state. */
  putStream(at: StreamAddress, stream: Stream | undefined): Promise<void>;
  close(): Promise<void>;
}

export type OpenHarness = () => Promise<Harness>;
