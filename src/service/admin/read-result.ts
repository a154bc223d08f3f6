import type { ReadResultRequest__Output } from "../../api/gen/onceward/v1/ReadResultRequest.ts";
import type { ReadResultResponse } from "../../api/gen/onceward/v1/ReadResultResponse.ts";
import { ERROR_BYTES_MAX, OWNER_BYTES_MAX } from "../../base/limits.ts";
import { locationOf } from "../../domain/address.ts";
import { auditedCredential } from "../access/identity.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { writeAudit } from "../indexes/audit.ts";
import { recordMessage } from "../record-message.ts";

/** Returns a record with its result, but only after the audit entry is stored. */
export async function readResult(
  deps: ServiceDeps,
  request: ReadResultRequest__Output,
  { identity }: Caller,
): Promise<ReadResultResponse> {
  const fields = new FieldChecks();
  const address = fields.address(request.address);
  const reason = fields.text("reason", request.reason, { min: 1, max: ERROR_BYTES_MAX });
  const actor = fields.text("actor", request.actor, { min: 0, max: OWNER_BYTES_MAX });
  fields.check();
  const found = await deps.store.get(address);
  if (found.kind === "not_found") return {};
  await writeAudit(deps, { ...address, action: "read_result", actor, credential: identity.name, reason });
  const about = { audit: "read_result", namespace: address.namespace, record: locationOf(address).id };
  deps.logger.info({ ...about, actor, credential: auditedCredential(identity), reason }, "an operator read a result");
  return {
    record: recordMessage(found.record, found.now, { result: true, checkpoint: true, history: true, token: true }),
  };
}
