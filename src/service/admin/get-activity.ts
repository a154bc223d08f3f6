import type { GetActivityRequest__Output } from "../../api/gen/onceward/v1/GetActivityRequest.ts";
import type { GetActivityResponse } from "../../api/gen/onceward/v1/GetActivityResponse.ts";
import type { ServiceDeps } from "../context.ts";
import { FieldChecks } from "../field-checks.ts";
import { timestamp } from "../record-message.ts";

export async function getActivity(
  deps: ServiceDeps,
  request: GetActivityRequest__Output,
): Promise<GetActivityResponse> {
  const fields = new FieldChecks();
  const namespace = fields.namespace("namespace", request.namespace);
  fields.check();
  const samples = deps.activity
    .intervals(namespace, deps.census)
    .map(({ at, unknown, ...counts }) => ({ ...counts, at: timestamp(at), ...(unknown !== undefined && { unknown }) }));
  return { samples };
}
