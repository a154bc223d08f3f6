import type {
  Address,
  BeginOptions,
  CheckpointOptions,
  CompleteOptions,
  GetOptions,
  ReleaseOptions,
  RenewOptions,
} from "./arguments.ts";
import type {
  BeginOutcome,
  CheckpointOutcome,
  CompleteOutcome,
  GetOutcome,
  ReleaseOutcome,
  RenewOutcome,
} from "./outcomes.ts";

/** The low-level calls that `once` and `run` are built on. */
export interface IdempotencyCalls {
  /** Tries to start an attempt. Run the effect only if the outcome is `started`. */
  begin(address: Address, options?: BeginOptions): Promise<BeginOutcome>;
  /** Ends an attempt and stores its outcome. Safe to retry. */
  complete(address: Address, options: CompleteOptions): Promise<CompleteOutcome>;
  /** Reads a record, optionally waiting until it is finished. */
  get(address: Address, options?: GetOptions): Promise<GetOutcome>;
  /** Extends the lease of a running attempt. */
  renew(address: Address, options: RenewOptions): Promise<RenewOutcome>;
  /** Saves the attempt's progress for the next attempt, and renews its lease. */
  checkpoint(address: Address, options: CheckpointOptions): Promise<CheckpointOutcome>;
  /** Releases an attempt whose effect did not run, so that the next `begin` starts immediately. */
  release(address: Address, options: ReleaseOptions): Promise<ReleaseOutcome>;
}
