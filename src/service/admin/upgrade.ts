import type { UpgradeRequest__Output } from "../../api/gen/onceward/v1/UpgradeRequest.ts";
import type { UpgradeResponse } from "../../api/gen/onceward/v1/UpgradeResponse.ts";
import { invalidArgument, OncewardError } from "../../base/errors.ts";
import { OWNER_BYTES_MAX } from "../../base/limits.ts";
import { WHOLE_STORE } from "../../domain/operator/audit.ts";
import { DEFAULT_FORMAT, type StoreFormat } from "../../domain/store-format.ts";
import { auditedCredential } from "../access/identity.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { withAuditRows } from "../indexes/audit.ts";
import { timestamp } from "../record-message.ts";

/** Raises the store to format 3, unless that would lock out sidecars that still use the store. */
export async function upgrade(
  deps: ServiceDeps,
  request: UpgradeRequest__Output,
  { identity }: Caller,
): Promise<UpgradeResponse> {
  const { formats } = deps.store;
  if (identity.namespaces !== "*") {
    const message = `${identity.name} has access to some namespaces only, but an upgrade needs access to all ("*")`;
    throw new OncewardError("PERMISSION_DENIED", message);
  }
  const fields = new FieldChecks();
  const actor = fields.text("actor", request.actor, { min: 0, max: OWNER_BYTES_MAX });
  fields.check();
  const storeFormatMax = formats.max;
  const to = targetFormat(request.format, storeFormatMax);
  const { format, oldSidecars: old } = await formats.check();
  if (format >= to) return { outcome: "CURRENT", storeFormat: format, storeFormatMax };
  const oldSidecars = old.map(({ shard, lastWriteAt }) => ({ shard, lastWriteAt: timestamp(lastWriteAt) }));
  const found = { storeFormat: format, storeFormatMax, oldSidecars };
  if (old.length > 0 && !request.force) return { outcome: "BLOCKED", ...found };
  if (request.check) return { outcome: "READY", ...found };
  const about = { audit: "upgrade", from: format, to, force: request.force, actor };
  // Logged first, because a call that fails may still have upgraded some shards.
  deps.logger.info(
    { ...about, credential: auditedCredential(identity) },
    "an operator is upgrading the store's format",
  );
  const who = { actor, credential: identity.name, reason: "" };
  const details = { from: format, to, force: String(request.force) };
  await withAuditRows(deps, { namespace: WHOLE_STORE, action: "upgrade", ...who, details }, () => formats.upgrade());
  return { outcome: "UPGRADED", ...found, storeFormat: to };
}

function targetFormat(requested: number, max: StoreFormat): StoreFormat {
  const format = requested || DEFAULT_FORMAT;
  if (format !== 2 && format !== 3) throw badFormat("must be 2 or 3");
  if (format > max) throw badFormat("format 3 needs a key file: set ONCEWARD_ENCRYPTION_KEYS on every sidecar");
  return format;
}

function badFormat(problem: string): OncewardError {
  return invalidArgument([{ field: "format", problem }]);
}
