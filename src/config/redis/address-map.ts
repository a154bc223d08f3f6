import { formatHostPort, type HostPort, parseHostPort } from "./seed-url.ts";

/** Where the addresses that cluster nodes or sentinels announce can be reached. Port 0 stands for every port. */
export type AddressMap = ReadonlyArray<{ readonly announced: HostPort; readonly reachable: HostPort }>;

/** Reads ONCEWARD_REDIS_ADDRESS_MAP. The error quotes nothing, because a URL with a password may have been pasted. */
export function parseAddressMap(text: string): AddressMap {
  if (text.trim() === "") return [];
  const map = text.split(",").map((entry, index) => {
    const sides = entry.split("=").map((side) => parseHostPort(side.trim(), 0));
    const [announced, reachable] = sides;
    if (announced === undefined || reachable === undefined || sides.length > 2) {
      throw new Error(`entry ${index + 1} must be announced=reachable, such as 10.0.0.5:6379=redis-a.internal:7001`);
    }
    return { announced, reachable };
  });
  const distinct = new Set(map.map(({ announced }) => formatHostPort(announced)));
  if (distinct.size < map.length) throw new Error("two entries have the same announced address");
  return map;
}

export function describeAddressMap(map: AddressMap): string {
  const format = (address: HostPort) => formatHostPort(address).replace(/:0$/, "");
  return map.map(({ announced, reachable }) => `${format(announced)}=${format(reachable)}`).join(",");
}

/** An entry with a port takes precedence over one for the whole host. */
export function reachableAddress(map: AddressMap, { host, port }: HostPort): HostPort {
  const entryFor = (wanted: number) =>
    map.find(({ announced }) => announced.host === host && announced.port === wanted);
  const { reachable } = entryFor(port) ?? entryFor(0) ?? { reachable: { host, port } };
  return { host: reachable.host, port: reachable.port || port };
}
