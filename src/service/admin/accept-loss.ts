import type { AcceptLossRequest__Output } from "../../api/gen/onceward/v1/AcceptLossRequest.ts";
import type { AcceptLossResponse } from "../../api/gen/onceward/v1/AcceptLossResponse.ts";
import { OncewardError } from "../../base/errors.ts";
import { LOSS_SHARDS_MAX, OWNER_BYTES_MAX } from "../../base/limits.ts";
import { WHOLE_STORE } from "../../domain/operator/audit.ts";
import { auditedCredential } from "../access/identity.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { writeAudit } from "../indexes/audit.ts";

/**
 * Records that an operator has confirmed shards that are new or may have lost data. A sidecar does not serve
 * those shards until they are confirmed.
 */
export async function acceptLoss(
  deps: ServiceDeps,
  request: AcceptLossRequest__Output,
  { identity }: Caller,
): Promise<AcceptLossResponse> {
  if (identity.namespaces !== "*") {
    const message = `${identity.name} has access to some namespaces only, but a loss affects all ("*")`;
    throw new OncewardError("PERMISSION_DENIED", message);
  }
  const fields = new FieldChecks();
  const actor = fields.text("actor", request.actor, { min: 0, max: OWNER_BYTES_MAX });
  if (request.shards.length > LOSS_SHARDS_MAX) fields.reject("shards", `must be at most ${LOSS_SHARDS_MAX}`);
  fields.check();
  const { lossConfirmation } = deps.store;
  const isWanted = (name: string) => request.shards.length === 0 || request.shards.includes(name);
  const shards = lossConfirmation?.waiting().filter(({ name }) => isWanted(name)) ?? [];
  if (request.check || shards.length === 0) return { shards };
  const names = shards.map(({ name }) => name);
  const about = { audit: "accept_loss", shards: names.join(), actor, credential: auditedCredential(identity) };
  deps.logger.info(about, "an operator is accepting a data loss");
  await lossConfirmation?.accept(names);
  // The audit entry is written last, because a shard accepts no writes until it is confirmed.
  const who = { actor, credential: identity.name, reason: "" };
  await writeAudit(deps, {
    namespace: WHOLE_STORE,
    action: "accept_loss",
    ...who,
    details: { shards: about.shards },
  }).catch((err: unknown) =>
    deps.logger.warn({ err }, "an audit entry could not be stored; only the log line records this action"),
  );
  return { shards };
}
