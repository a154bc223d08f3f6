import type { Settings } from "../config/settings.ts";
import type { StoreStatus } from "../store/port.ts";

/**
 * True if calls can be served. With `fail_open` that includes a store outage, in which effects run without
 * deduplication, but not a wrong shard list or an unsupported server. A readiness check covers all namespaces, so it
 * uses the default `fail_open` setting.
 */
export function canServe(status: StoreStatus, { fail_open }: Pick<Settings, "fail_open">): boolean {
  return status.serving || (fail_open && status.wrongTable !== true && status.isUnsupported !== true);
}
