import type { GetRequest__Output } from "../../api/gen/onceward/v1/GetRequest.ts";
import type { GetResponse } from "../../api/gen/onceward/v1/GetResponse.ts";
import { isFinished } from "../../domain/record.ts";
import { hasRole } from "../access/identity.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { observeGet } from "../observe.ts";
import { recordMessage } from "../record-message.ts";

/** Reads a record. With `wait_ms`, it waits until the record is finished. */
export async function get(deps: ServiceDeps, request: GetRequest__Output, caller: Caller): Promise<GetResponse> {
  const fields = new FieldChecks();
  const address = fields.address(request.address);
  const waitMs = fields.duration("wait_ms", request.waitMs, { min: 0, max: deps.settings.wait_max });
  fields.check();
  const outcome = await deps.waiting.until(address, waitMs, caller, async (notifyWhenEnded) => {
    const value = await deps.store.get(address, { notifyWhenEnded });
    const isFinal = value.kind === "not_found" || isFinished(value.record);
    return { value, validForMs: isFinal ? undefined : Number.POSITIVE_INFINITY };
  });
  observeGet(deps, address, outcome);
  if (outcome.kind === "not_found") return { found: false };
  const view = { result: true, checkpoint: true, history: true, redacted: !hasRole(caller.identity, "caller") };
  return { found: true, record: recordMessage(outcome.record, outcome.now, view) };
}
