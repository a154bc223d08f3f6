import { LEASE_MS } from "./payloads.ts";
import { loadPowertools, loadPowertoolsCache } from "./peers.ts";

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
