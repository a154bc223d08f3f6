/** Finds the record of a guarded request, and begins an attempt there. */

import type { IncomingMessage } from "node:http";
import type { HttpRoute } from "../../config/http-routes.ts";
import { policiesOf } from "../../config/settings.ts";
import { HOPS_MAX, hashScope } from "../../domain/operator/scope-hash.ts";
import { type AttemptRequest, type BeginResult, beginAttempt, getRecord } from "../../service/attempt.ts";
import type { Caller } from "../../service/caller.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { targetOf } from "./fingerprint.ts";
import { operationOf } from "./route.ts";
import type { RequestScope } from "./scope.ts";
import { storedRedirect } from "./stored-response.ts";

/** Maximum length of a lease, ms. After a crash of the sidecar, duplicates see "in progress" until the lease lapses. */
export const LEASE_MS_MAX = 10_000;

interface KeyedRequest {
  readonly request: IncomingMessage;
  readonly route: HttpRoute;
  readonly scope: RequestScope;
  readonly key: string;
  readonly fingerprint: AttemptRequest["fingerprint"];
}

/**
 * Begins an attempt for a request. Its address contains the hash of its scope, which identifies the client.
 *
 * A client follows a 307 or 308 redirect with the same key, which would be a mismatch. Each redirect (hop) therefore
 * leads to a record of its own. The redirect response stays stored in the previous record, because some services
 * redirect after they have run the effect.
 */
export async function beginRequest(deps: ServiceDeps, keyed: KeyedRequest, caller: Caller): Promise<BeginResult> {
  const { request, route, scope, key, fingerprint } = keyed;
  const { http_namespace: namespace } = deps.settings;
  const operation = operationOf(route, request.method);
  const addressAt = (prefix: string) => ({ namespace, operation, stream: "", key: `${prefix}:${key}` });
  const target = targetOf(request.url);
  // In the Agentic Commerce Protocol a key is unique only per path, so the path becomes part of the scope.
  const first = route.preset === "acp" ? `${scope.first}\n${target.split("?", 1)[0]}` : scope.first;
  const scopeHash = hashScope({ first, further: scope.further });
  const addressOf = (hop: number) => addressAt(hop === 0 ? scopeHash : `${scopeHash}.${hop}`);
  const attemptAt = (hop: number, oldAddress?: AttemptRequest["address"]): AttemptRequest => ({
    address: addressOf(hop),
    oldAddress,
    fingerprint,
    lapsePolicy: route.ambiguous === "retry" ? "TAKE_OVER" : "HOLD",
    waitMs: route.wait,
    leaseMs: Math.min(policiesOf(deps.settings, namespace).lease, LEASE_MS_MAX),
  });

  // A scope can have several parts, such as a user and an account. Earlier versions hashed only the first.
  const oldAddress = scope.further === "" ? undefined : addressAt(hashScope({ first, further: "" }));
  let attempt = attemptAt(0, oldAddress);
  let begun = await beginAttempt(deps, attempt, caller);
  for (let hop = 0; hop < HOPS_MAX && isMismatch(begun); hop++) {
    const found = await getRecord(deps, addressOf(hop), caller);
    if ("error" in found) return found;
    const location = storedRedirect(found.response.record?.result);
    if (location === undefined) break;
    if (!leadsTo({ location, target })) continue;
    attempt = attemptAt(hop + 1);
    begun = await beginAttempt(deps, attempt, caller);
  }
  if ("response" in begun && isMismatch(begun)) deps.mistakes.warnOfMismatch(attempt.address, begun.response.record);
  return begun;
}

function isMismatch(begun: BeginResult): boolean {
  return "response" in begun && begun.response.outcome === "MISMATCH";
}

/** Compares path and query. The host is ignored: behind a load balancer the public name is unknown. */
function leadsTo({ location, target }: { readonly location: string; readonly target: string }): boolean {
  const requested = URL.parse(`http://localhost${target}`);
  const redirected = URL.parse(location, requested?.href);
  return redirected !== null && redirected.pathname === requested?.pathname && redirected.search === requested.search;
}
