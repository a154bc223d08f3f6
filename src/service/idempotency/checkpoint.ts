import type { CheckpointRequest__Output } from "../../api/gen/onceward/v1/CheckpointRequest.ts";
import type { CheckpointResponse } from "../../api/gen/onceward/v1/CheckpointResponse.ts";
import { CHECKPOINT_NAME_BYTES_MAX } from "../../base/limits.ts";
import type { CheckpointOutcome } from "../../domain/checkpoint.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { observe } from "../observe.ts";
import { isUnguarded } from "../unguarded.ts";
import { prepareRenew } from "./renew.ts";

const OUTCOME = {
  saved: "SAVED",
  stale: "STALE",
  fenced: "FENCED",
  finished: "FINISHED",
  not_found: "NOT_FOUND",
} as const satisfies Record<CheckpointOutcome["kind"], CheckpointResponse["outcome"]>;

/** Saves the attempt's progress, and renews its lease. */
export async function checkpoint(deps: ServiceDeps, request: CheckpointRequest__Output): Promise<CheckpointResponse> {
  const fields = new FieldChecks();
  const { at, command: renewal } = prepareRenew(deps, fields, request);
  const command = {
    ...renewal,
    name: fields.text("name", request.name, { min: 1, max: CHECKPOINT_NAME_BYTES_MAX }),
    data: fields.bytes("data", request.data, { min: 0, max: deps.settings.checkpoint_inline }),
    step: BigInt(request.step),
  };
  fields.check();
  const outcome: CheckpointOutcome = isUnguarded(command.token)
    ? { kind: "not_found" }
    : await deps.store.checkpoint(at, command);
  observe(deps, at, "Checkpoint", outcome.kind);
  return { outcome: OUTCOME[outcome.kind], leaseMs: "leaseLeftMs" in outcome ? outcome.leaseLeftMs : 0 };
}
