import { monotonicMs } from "../../../base/clock.ts";
import { runAfter } from "../../../base/wait.ts";
import type { AddressMap } from "../../../config/redis/address-map.ts";
import { formatHostPort, type SeedUrl } from "../../../config/redis/seed-url.ts";
import type { Watch } from "../../port.ts";
import { Refusal } from "../../redis-client/refusal.ts";
import { announcedEndpoint, type RedisEndpoint, seedEndpoint } from "../../redis-client/url.ts";
import type { NodeDeps } from "../shards/node.ts";
import { Subscriber } from "../shards/subscriber.ts";
import { Master, NEW_MASTER } from "./master.ts";
import { fetchSlotMap, readSlotMap, type ServerAddress, type SlotMap } from "./slot-map.ts";

/** Shortest time between two readings of the slot map, and the most that is added to it at random, ms. */
const REFRESH_GAP_MS = 250;
const REFRESH_JITTER_MS = 100;
/** How often the slot map is read while a lane is not served, and otherwise, ms. */
const REFRESH_TROUBLED_MS = 1000;
const REFRESH_EVERY_MS = 60_000;
/** How long a connection stays open after its server has lost its last lane, ms: replies may still be on their way. */
const UNUSED_MS = 30_000;

const NO_MASTER = new Refusal("CLUSTERDOWN", "no master has its cluster slot: run redis-cli --cluster fix");

/** What the router needs of a lane. */
export interface Routed {
  readonly clusterSlot: number;
  /** Undefined until the first slot map has one. */
  readonly master: Master | undefined;
  readonly isServed: boolean;
  moveTo(master: Master): void;
  /** Called, while the lane has no master, with the reason. */
  unrouted(why: Refusal): void;
}

export interface RouterDeps extends Omit<NodeDeps, "name" | "endpoint" | "subscriber" | "onError"> {
  readonly url: SeedUrl;
  readonly addressMap?: AddressMap;
}

/** Keeps every lane on the master that holds its cluster slot, with one connection per master. */
export class Router {
  /** One for the whole cluster, which forwards published messages to all nodes. */
  readonly subscriber: Subscriber;
  readonly #deps: RouterDeps;
  readonly #seeds: readonly ServerAddress[];
  #lanes: readonly Routed[] = [];
  /** In the order in which they are asked for the slot map: those that failed most recently come last. */
  #masters: Master[] = [];
  readonly #unusedSince = new Map<Master, number>();
  #replicas: readonly ServerAddress[] = [];
  /** The master that the subscriber uses; undefined = it needs another one. */
  #subscribedAt: Master | undefined;
  #newMasters: Watch | undefined;
  /** When the last refresh began, and when the next is due, by {@link monotonicMs}. */
  #refreshedAt = Number.NEGATIVE_INFINITY;
  #dueAt = Number.POSITIVE_INFINITY;
  #isRefreshing = false;
  #cancelTimer = () => {};
  readonly #closed = new AbortController();

  constructor(deps: RouterDeps) {
    this.#deps = deps;
    this.#seeds = deps.url.seeds.map((seed) => ({ ...seed, isSeed: true }));
    this.subscriber = new Subscriber({ ...deps, name: "cluster", endpoint: seedEndpoint(deps.url, deps.url.seeds[0]) });
  }

  get masters(): readonly Master[] {
    return this.#masters;
  }

  open(lanes: readonly Routed[]): void {
    this.#lanes = lanes;
    void this.#refresh();
  }

  close(): void {
    this.#closed.abort();
    this.#cancelTimer();
    this.subscriber.close();
    for (const { node } of this.#masters) node.close();
  }

  #doubt(master: Master, knowsBetter: boolean): void {
    if (!this.#masters.includes(master)) return;
    const others = this.#masters.filter((one) => one !== master);
    this.#masters = knowsBetter ? [master, ...others] : [...others, master];
    if (!knowsBetter && master === this.#subscribedAt) this.#subscribedAt = undefined;
    this.#refreshAfter(REFRESH_GAP_MS);
  }

  /** Schedules a refresh for `ms` after the last one, unless one is due sooner. */
  #refreshAfter(ms: number): void {
    if (this.#closed.signal.aborted || this.#refreshedAt + ms + REFRESH_JITTER_MS >= this.#dueAt) return;
    this.#dueAt = this.#refreshedAt + ms + this.#deps.random() * REFRESH_JITTER_MS;
    if (!this.#isRefreshing) this.#startTimer();
  }

  #startTimer(): void {
    this.#cancelTimer();
    this.#cancelTimer = runAfter(Math.max(0, this.#dueAt - monotonicMs()), () => void this.#refresh());
  }

  async #refresh(): Promise<void> {
    this.#isRefreshing = true;
    this.#refreshedAt = monotonicMs();
    this.#dueAt = Number.POSITIVE_INFINITY;
    const map = (await this.#askMasters()) ?? (await this.#askOthers());
    if (this.#closed.signal.aborted) return;
    for (const lane of this.#lanes) {
      const address = map instanceof Refusal ? undefined : map.masterOf(lane.clusterSlot);
      // A lane without a new master stays where it is: that server says what is wrong.
      if (address !== undefined) lane.moveTo(this.#masterAt(address));
      else if (lane.master === undefined) lane.unrouted(map instanceof Refusal ? map : NO_MASTER);
    }
    if (!(map instanceof Refusal)) this.#replicas = map.replicas;
    this.#closeUnused();
    this.#moveSubscriber();
    this.#refreshAfter(this.#lanes.every(({ isServed }) => isServed) ? REFRESH_EVERY_MS : REFRESH_TROUBLED_MS);
    this.#isRefreshing = false;
    this.#startTimer();
  }

  async #askMasters(): Promise<SlotMap | undefined> {
    for (const { node, address } of this.#masters.filter((master) => !this.#unusedSince.has(master))) {
      const map = node.isConnected ? await readSlotMap(node.connection, address).catch(() => undefined) : undefined;
      if (map !== undefined) return map;
    }
    return undefined;
  }

  /** Asks the seeds, resolved again, and the known replicas. Returns the first seed's error if all fail. */
  async #askOthers(): Promise<SlotMap | Refusal> {
    if (this.#closed.signal.aborted) return NO_MASTER;
    const answered = new AbortController();
    const addresses = new Map([...this.#seeds, ...this.#replicas].map((one) => [formatHostPort(one), one]));
    const asking = [...addresses.values()].map((address) => {
      const signal = AbortSignal.any([answered.signal, this.#closed.signal]);
      return fetchSlotMap({ ...this.#deps, endpoint: this.#endpointOf(address) }, address, signal);
    });
    try {
      return await Promise.any(asking);
    } catch (error) {
      const refusals = (error as AggregateError).errors as Refusal[]; // what Promise.any and fetchSlotMap throw
      return refusals[0] ?? NO_MASTER;
    } finally {
      answered.abort();
    }
  }

  #endpointOf({ isSeed, ...address }: ServerAddress): RedisEndpoint {
    const { url, addressMap } = this.#deps;
    return isSeed ? seedEndpoint(url, address) : announcedEndpoint(url, address, addressMap);
  }

  #masterAt(address: ServerAddress): Master {
    const known = this.#masters.find(({ address: { host, port } }) => host === address.host && port === address.port);
    if (known !== undefined) return known;
    const master = new Master({
      ...this.#deps,
      address,
      endpoint: this.#endpointOf(address),
      subscriber: this.subscriber,
      onDoubt: (one, knowsBetter) => this.#doubt(one, knowsBetter),
    });
    this.#masters.push(master);
    master.node.connection.open();
    return master;
  }

  #closeUnused(): void {
    const used = new Set(this.#lanes.map(({ master }) => master));
    for (const master of this.#masters) {
      const since = this.#unusedSince.get(master) ?? monotonicMs();
      this.#unusedSince.delete(master);
      if (used.has(master)) continue;
      if (master.node.isConnected && monotonicMs() < since + UNUSED_MS) {
        this.#unusedSince.set(master, since);
      } else {
        this.#masters = this.#masters.filter((one) => one !== master);
        master.node.close();
      }
    }
  }

  #moveSubscriber(): void {
    const usable = this.#masters.filter((master) => !this.#unusedSince.has(master));
    if (this.#subscribedAt !== undefined && usable.includes(this.#subscribedAt)) return;
    this.#subscribedAt = usable[0];
    if (this.#subscribedAt === undefined) return;
    this.subscriber.moveTo(this.#subscribedAt.endpoint);
    this.#newMasters ??= this.subscriber.watch(NEW_MASTER, () => this.#refreshAfter(REFRESH_GAP_MS));
  }
}
