import type { ReleaseRequest__Output } from "../../api/gen/onceward/v1/ReleaseRequest.ts";
import type { ReleaseResponse } from "../../api/gen/onceward/v1/ReleaseResponse.ts";
import type { ReleaseOutcome } from "../../domain/release.ts";
import { policies, retentionOf, type ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { observe } from "../observe.ts";
import { allowsUnguarded, isUnguarded } from "../unguarded.ts";

const OUTCOME = {
  released: "RELEASED",
  fenced: "FENCED",
  finished: "FINISHED",
  not_found: "NOT_FOUND",
} as const satisfies Record<ReleaseOutcome["kind"], ReleaseResponse["outcome"]>;

/** Ends an attempt whose effect did not run, so that the next Begin can start immediately. */
export async function release(deps: ServiceDeps, request: ReleaseRequest__Output): Promise<ReleaseResponse> {
  const fields = new FieldChecks();
  const address = fields.address(request.address);
  const token = fields.token("fencing_token", request.fencingToken, allowsUnguarded(deps, address));
  fields.check();
  const command = { token, retention: retentionOf(policies(deps, address)) };
  // Token 0 marks an attempt that `fail_open` started without a record, so there is nothing to release.
  const outcome: ReleaseOutcome = isUnguarded(token)
    ? { kind: "not_found" }
    : await deps.store.release(address, command);
  observe(deps, address, "Release", outcome.kind);
  return { outcome: OUTCOME[outcome.kind] };
}
