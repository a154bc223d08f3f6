/**
 * With `fail_open`, an effect may run "unguarded" while the store is unavailable: without a record, and so without
 * deduplication. Its fencing token is 0.
 */
import type { FencingToken } from "../base/units.ts";
import type { RecordAddress } from "../domain/address.ts";
import { policies, type ServiceDeps } from "./context.ts";

/** True if the effect runs without a record, so that a call with this token has nothing to change. */
export function isUnguarded(token: FencingToken): boolean {
  return token === 0n;
}

/** True if callers in this namespace may send token 0. Elsewhere it is rejected as missing. */
export function allowsUnguarded(deps: Pick<ServiceDeps, "settings">, address: RecordAddress): boolean {
  return policies(deps, address).fail_open;
}
