import type { RecordAddress } from "../../../src/domain/address.ts";
import * as real from "../../../src/telemetry/retries/retry-tracker.ts";
import { counts } from "./switch.ts";

export class RetryTracker extends real.RetryTracker {
  override duplicate(address: RecordAddress): void {
    if (counts()) super.duplicate(address);
  }
}

export const { RETRY_WINDOW_MS } = real;
