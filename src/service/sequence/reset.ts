import type { ResetRequest__Output } from "../../api/gen/onceward/v1/ResetRequest.ts";
import type { ResetResponse } from "../../api/gen/onceward/v1/ResetResponse.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { lastMessage } from "./fields.ts";
import { moveSequence } from "./move.ts";

/** An operator sets where a stream stands, whether it is known or not. */
export async function resetSequence(
  deps: ServiceDeps,
  request: ResetRequest__Output,
  caller: Caller,
): Promise<ResetResponse> {
  const { kind, last } = await moveSequence(deps, request, caller, "reset");
  return { outcome: kind === "reset" ? "RESET" : "CONFLICT", ...lastMessage(last) };
}
