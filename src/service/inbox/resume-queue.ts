import type { ResumeQueueRequest__Output } from "../../api/gen/onceward/v1/ResumeQueueRequest.ts";
import type { Caller } from "../caller.ts";
import type { ServiceDeps } from "../context.ts";
import { changePause } from "./pause-queue.ts";

export function resumeQueue(deps: ServiceDeps, request: ResumeQueueRequest__Output, caller: Caller) {
  return changePause(deps, "resume", request, caller);
}
