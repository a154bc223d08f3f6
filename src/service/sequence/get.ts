import type { SequenceServiceGetRequest__Output } from "../../api/gen/onceward/v1/SequenceServiceGetRequest.ts";
import type { SequenceServiceGetResponse } from "../../api/gen/onceward/v1/SequenceServiceGetResponse.ts";
import type { StreamStanding } from "../../domain/standing.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { observe } from "../observe.ts";
import { timestamp } from "../record-message.ts";
import { lastMessage, readStreamAddress } from "./fields.ts";

/** Where does the stream stand? */
export async function getSequence(
  deps: ServiceDeps,
  request: SequenceServiceGetRequest__Output,
): Promise<SequenceServiceGetResponse> {
  const fields = new FieldChecks();
  const address = readStreamAddress(fields, request);
  fields.check();
  const standing = await deps.store.sequences.read(address);
  observe(deps, address, "SequenceGet", standing === undefined ? "not_found" : "found");
  return standingMessage(standing);
}

export function standingMessage(standing: StreamStanding | undefined): SequenceServiceGetResponse {
  if (standing === undefined) return { found: false };
  const { epoch, last, tiebreak, reservation: held, updatedAt } = standing;
  return {
    found: true,
    ...lastMessage(last),
    epoch: String(epoch),
    tiebreak: String(tiebreak),
    reservation:
      held === undefined ? null : { sequence: String(held.sequence), leaseMs: held.leaseLeftMs, revoked: held.revoked },
    updatedAt: timestamp(updatedAt),
  };
}
