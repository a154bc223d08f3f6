import type { RenewRequest__Output } from "../../api/gen/onceward/v1/RenewRequest.ts";
import type { RenewResponse } from "../../api/gen/onceward/v1/RenewResponse.ts";
import { LEASE_MS_MAX, LEASE_MS_MIN } from "../../base/limits.ts";
import type { RecordAddress } from "../../domain/address.ts";
import type { RenewCommand, RenewOutcome } from "../../domain/renew.ts";
import { policies, retentionOf, type ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { observe } from "../observe.ts";
import { allowsUnguarded, isUnguarded } from "../unguarded.ts";

const OUTCOME = {
  renewed: "RENEWED",
  fenced: "FENCED",
  finished: "FINISHED",
  not_found: "NOT_FOUND",
} as const satisfies Record<RenewOutcome["kind"], RenewResponse["outcome"]>;

/** Extends the lease of a running attempt. */
export async function renew(deps: ServiceDeps, request: RenewRequest__Output): Promise<RenewResponse> {
  const fields = new FieldChecks();
  const { at, command } = prepareRenew(deps, fields, request);
  fields.check();
  const outcome: RenewOutcome = isUnguarded(command.token)
    ? { kind: "not_found" }
    : await deps.store.renew(at, { ...command, endLease: request.endLease });
  observe(deps, at, "Renew", outcome.kind);
  return { outcome: OUTCOME[outcome.kind], leaseMs: outcome.kind === "renewed" ? outcome.leaseLeftMs : 0 };
}

/** Reads the fields that Renew and Checkpoint share. The caller must call `fields.check()` afterwards. */
export function prepareRenew(
  deps: ServiceDeps,
  fields: FieldChecks,
  request: Pick<RenewRequest__Output, "address" | "fencingToken" | "leaseMs">,
): { readonly at: RecordAddress; readonly command: RenewCommand } {
  const at = fields.address(request.address);
  const policy = policies(deps, at);
  const command = {
    token: fields.token("fencing_token", request.fencingToken, allowsUnguarded(deps, at)),
    leaseMs: fields.duration("lease_ms", request.leaseMs, { min: LEASE_MS_MIN, max: LEASE_MS_MAX }),
    leaseTotalMs: policy.lease_total,
    retention: retentionOf(policy),
  };
  return { at, command };
}
