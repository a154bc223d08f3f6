import type { Settings } from "../config/settings.ts";
import type { StoreStatus } from "../store/port.ts";

/**
 * True if calls can be served, which under `fail_open` includes running unguarded while the store is down. A readiness
 * probe covers all namespaces, so the default policy decides.
 */
export function canServe(status: StoreStatus, { fail_open }: Pick<Settings, "fail_open">): boolean {
  return status.serving || (fail_open && status.wrongTable !== true && status.isUnsupported !== true);
}
