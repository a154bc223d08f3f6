import { isSeedUrl, parseSeedUrl } from "../../config/redis/seed-url.ts";
import type { SentinelMasterDeps } from "./sentinel/master.ts";
import { parseRedisUrl, type RedisEndpoint } from "./url.ts";

export type EndpointDeps = SentinelMasterDeps;

/**
 * Returns the endpoint of one Redis, or of the master behind a Sentinel URL. The latter is for one `Connection`, which
 * follows failovers and closes the connections to the sentinels with its own.
 */
export async function resolveEndpoint(url: string, deps: EndpointDeps): Promise<RedisEndpoint> {
  if (!isSeedUrl(url)) return parseRedisUrl(url);
  const { SentinelMaster } = await import("./sentinel/master.ts");
  return new SentinelMaster(parseSeedUrl(url), deps);
}
