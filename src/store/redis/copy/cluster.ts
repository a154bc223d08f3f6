import { formatHostPort, type SeedUrl } from "../../../config/redis/seed-url.ts";
import { CopyInterrupted } from "../../copy/port.ts";
import type { Refusal } from "../../redis-client/refusal.ts";
import { announcedEndpoint, type RedisEndpoint, seedEndpoint } from "../../redis-client/url.ts";
import { LANES } from "../cluster/lanes.ts";
import { fetchSlotMap, type SlotMap } from "../cluster/slot-map.ts";
import { STORE_SETTING } from "../shards/node.ts";
import { redisError, type Server } from "./server.ts";
import type { CopyShard, RedisPlace } from "./side.ts";

interface LaneDeps {
  readonly place: RedisPlace;
  readonly connect: (endpoint: RedisEndpoint) => Promise<Server>;
}

/** Connects to the masters that hold the lanes now. If a lane moves, its commands fail and the copy connects again. */
export async function connectLanes(url: SeedUrl, { place, connect }: LaneDeps): Promise<CopyShard[]> {
  const map = await askSeeds(url, place);
  const masters = new Map<string, Server>();
  const lanes: CopyShard[] = [];
  for (const { name, keys, clusterSlot } of LANES) {
    const found = map.masterOf(clusterSlot);
    if (found === undefined) throw new CopyInterrupted(`no master of ${place.name} has slot ${clusterSlot}`);
    const { isSeed, ...address } = found;
    const endpoint = isSeed ? seedEndpoint(url, address) : announcedEndpoint(url, address, place.addressMap);
    const server = masters.get(formatHostPort(address)) ?? (await connect(endpoint));
    masters.set(formatHostPort(address), server);
    lanes.push({ name, keys, server });
  }
  return lanes;
}

async function askSeeds(url: SeedUrl, place: RedisPlace): Promise<SlotMap> {
  const answered = new AbortController();
  const asking = url.seeds.map((seed) => {
    return fetchSlotMap({ ...place, endpoint: seedEndpoint(url, seed) }, { ...seed, isSeed: true }, answered.signal);
  });
  try {
    return await Promise.any(asking);
  } catch (error) {
    const [{ code, message }] = (error as AggregateError).errors as [Refusal]; // as fetchSlotMap rejects
    throw redisError(formatHostPort(url.seeds[0]), { code, message: message.replace(STORE_SETTING, place.setting) });
  } finally {
    answered.abort();
  }
}
