import { createClient } from "@redis/client";
import { type Guard, guardWork } from "./guard.ts";
import { expectAnswer, type Work } from "./loops.ts";
import { LEASE_MS, RETENTION_MS, randomKey, randomTextResult } from "./payloads.ts";
import { loadPowertools, loadPowertoolsCache } from "./peers.ts";
import type { GuardCalls } from "./protocol.ts";

interface EffectRequest {
  readonly key: string;
  /** How often the effect ran. */
  runs: number;
}

/** What it takes for the time that a Lambda function has left: its lease. */
export const CONTEXT = { getRemainingTimeInMillis: () => LEASE_MS };

/**
 * AWS Powertools as its manual shows it, with the client its manual names. The key is the whole argument, so that it
 * need not be searched for; payloads are not compared, since version 2.35.0 then refuses every duplicate.
 */
export function withPowertools<Rest extends unknown[]>(
  client: object,
  retentionMs: number,
  effect: (key: string, context: typeof CONTEXT, ...rest: Rest) => Promise<string>,
): typeof effect {
  const { IdempotencyConfig, makeIdempotent } = loadPowertools();
  const { CachePersistenceLayer } = loadPowertoolsCache();
  return makeIdempotent<Rest, string>(effect, {
    persistenceStore: new CachePersistenceLayer({ client }),
    config: new IdempotencyConfig({ expiresAfterSeconds: retentionMs / 1000 }),
    keyPrefix: "charge",
  });
}

export async function powertoolsWork(socket: string, calls: GuardCalls): Promise<Work> {
  const client = await createClient({ socket: { path: socket, tls: false } }).connect();
  const effect = async (_key: string, _context: typeof CONTEXT, request: EffectRequest) => {
    request.runs++;
    return randomTextResult();
  };
  const once = withPowertools(client, RETENTION_MS, effect);
  const guard: Guard<EffectRequest> = {
    newRequest: () => ({ key: randomKey(), runs: 0 }),
    async firstCall(request, stopwatch) {
      await stopwatch.time("first call", () => once(request.key, CONTEXT, request), 2);
      expectAnswer("the runs of a new key", request.runs, 1);
    },
    async duplicate(request, stopwatch) {
      await stopwatch.time("duplicate", () => once(request.key, CONTEXT, request));
      expectAnswer("the runs after a duplicate", request.runs, 1);
    },
  };
  return guardWork(guard, calls);
}
