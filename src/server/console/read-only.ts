import { type RpcAnswer, rejectedCall } from "../http/rpc-response.ts";
import type { Route } from "../http/rpc-routes.ts";

/** The calls that need more than the role `observer` and still change nothing. Any other such call is a write. */
const PRIVILEGED_READS: ReadonlySet<string> = new Set([
  "/onceward.v1.AdminService/ListAudit",
  "/onceward.v1.AdminService/ReadResult",
  "/onceward.v1.InboxService/GetEvent",
]);

/**
 * The response of a read-only listener to a write; undefined for a read.
 * @param cause the setting or option that made the listener read-only
 */
export function rejectWrite({ path, rpc }: Route, cause: string): RpcAnswer | undefined {
  if (rpc.role === "observer" || PRIVILEGED_READS.has(path)) return undefined;
  const message = `this listener is read-only (${cause}), and ${path.split("/").at(-1)} is a write`;
  return rejectedCall({ status: 403, code: "permission_denied" }, message);
}
