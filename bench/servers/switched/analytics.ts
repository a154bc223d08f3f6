import * as real from "../../../src/telemetry/retries/analytics.ts";
import { counts } from "./switch.ts";

export class RetryAnalytics extends real.RetryAnalytics {
  override begin(...all: Parameters<real.RetryAnalytics["begin"]>): void {
    if (counts()) super.begin(...all);
  }

  override complete(...all: Parameters<real.RetryAnalytics["complete"]>): void {
    if (counts()) super.complete(...all);
  }
}
