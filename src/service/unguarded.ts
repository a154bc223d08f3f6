/** Token 0 marks an effect that runs without a record, which `fail_open` allows while the store is unavailable. */
import type { FencingToken } from "../base/units.ts";
import type { RecordAddress } from "../domain/address.ts";
import { policies, type ServiceDeps } from "./context.ts";

/** True if the caller runs without a token, so that there is no record to change. */
export function isUnguarded(token: FencingToken): boolean {
  return token === 0n;
}

/** True if callers in this namespace may send token 0. Elsewhere it is rejected as missing. */
export function allowsUnguarded(deps: Pick<ServiceDeps, "settings">, address: RecordAddress): boolean {
  return policies(deps, address).fail_open;
}
