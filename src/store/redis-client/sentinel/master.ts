/** Finds the master that a group of sentinels monitors, and follows it through failovers. */
import { runEvery } from "../../../base/wait.ts";
import type { AddressMap } from "../../../config/redis/address-map.ts";
import { formatHostPort, type SeedUrl } from "../../../config/redis/seed-url.ts";
import { Refusal } from "../refusal.ts";
import { announcedEndpoint, type Discovery, type FailoverListener, type RedisEndpoint, seedEndpoint } from "../url.ts";
import { connectorFor } from "./connector.ts";
import { GRANT_LEADER_CHANNELS, type MasterView, Sentinel, type SentinelDeps } from "./sentinel.ts";

/** Failovers are announced by a message. Polling covers a lost message and a changed configuration, ms. */
const POLL_MS = 5000;
/** A sentinel never forgets a replaced one, so a URL with this many counts as complete. */
const USUAL_SENTINELS = 3;

export interface SentinelMasterDeps extends Omit<SentinelDeps, "endpoint" | "masterName" | "onNews" | "failovers"> {
  readonly addressMap?: AddressMap | undefined;
  /** The sentinels' ACL user; empty or absent = their default user. */
  readonly sentinelUsername?: string | undefined;
}

/** An endpoint whose address is that of the current master. */
export class SentinelMaster implements RedisEndpoint, Discovery {
  readonly family = "sentinel";
  readonly discovery: Discovery = this;
  readonly Connector = connectorFor(this);
  readonly #url: SeedUrl;
  readonly #deps: SentinelMasterDeps;
  readonly #listeners = new Set<() => void>();
  /** Empty until the first connection is needed. */
  #sentinels: readonly Sentinel[] = [];
  #current: RedisEndpoint | undefined;
  #failovers: FailoverListener | undefined;
  #stopPolling: (() => void) | undefined;
  #isClosed = false;

  constructor(url: SeedUrl, deps: SentinelMasterDeps) {
    this.#url = url;
    this.#deps = deps;
  }

  get masterName(): string {
    return this.#url.masterName;
  }

  get options(): RedisEndpoint["options"] {
    return (this.#current ?? seedEndpoint(this.#url, this.#url.seeds[0])).options;
  }

  /** The sentinels' addresses, until a master is known. */
  get address(): string {
    return this.#current?.address ?? this.#url.seeds.map(formatHostPort).join(",");
  }

  get announced(): string | undefined {
    return this.#current?.announced;
  }

  get problem(): Refusal | undefined {
    const failing = this.#sentinels.flatMap(({ address, latest, subscriptionProblem }) => {
      const refusal = latest instanceof Refusal ? latest : subscriptionProblem;
      return refusal === undefined ? [] : [{ address, refusal }];
    });
    // A sentinel that responds tells more than one that cannot be reached.
    const first = failing.find(({ refusal }) => !refusal.isUnreachable) ?? failing[0];
    if (first === undefined) return undefined;
    const { address, refusal } = first;
    const isAllDown = refusal.isUnreachable && failing.length === this.#sentinels.length;
    const message = `${isAllDown ? "no sentinel can be reached; " : ""}sentinel ${address}: ${refusal.message}`;
    return new Refusal(refusal.code, message);
  }

  get unheard(): string | undefined {
    const listed = new Set(this.#sentinels.map(({ address }) => address)).size;
    const known = Math.max(0, ...this.#sentinels.map((sentinel) => viewOf(sentinel)?.sentinels ?? 0));
    if (listed < Math.min(known, USUAL_SENTINELS)) {
      const fix = "list each sentinel's own address, and not a Service or load balancer";
      return `ONCEWARD_STORE has ${listed} of ${known} sentinels: ${fix}`;
    }
    const hidden = this.#sentinels.filter((one) => one.lacksLeaderChannels).map(({ address }) => address);
    return hidden.length > 0 ? `an ACL hides its start: ${GRANT_LEADER_CHANNELS} on ${hidden.join(", ")}` : undefined;
  }

  /** Calls `listener` whenever another server becomes the master. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  watchFailovers(listener: FailoverListener): void {
    this.#failovers = listener;
  }

  /**
   * Queries the sentinels. Returns when a majority has named a master or all have finished, so that neither a frozen
   * sentinel nor one with an old configuration decides. If none names a master, the last known one stays in use.
   */
  async find(): Promise<RedisEndpoint | Refusal> {
    if (this.#isClosed) return new Refusal("", "the store is closed");
    if (this.#stopPolling === undefined) this.#open();
    const majority = Promise.withResolvers<void>();
    let named = 0;
    const queries = this.#sentinels.map(async (sentinel) => {
      await sentinel.query();
      const view = viewOf(sentinel);
      if (view === undefined) return;
      if (++named > this.#sentinels.length / 2) {
        majority.resolve();
        this.#choose(); // also after a later response, because one sentinel knows of a promotion first
      }
      const isCurrent = this.announced === undefined || this.announced === formatHostPort(view);
      if (isCurrent && sentinel.takeFailoverStart()) this.#failovers?.started();
    });
    await Promise.race([majority.promise, Promise.all(queries)]);
    this.#choose();
    return this.#current ?? this.problem ?? new Refusal("", "no sentinel has named a master");
  }

  close(): void {
    this.#isClosed = true;
    this.#stopPolling?.();
    for (const sentinel of this.#sentinels) sentinel.close();
  }

  #open(): void {
    const { sentinelUsername: username, secrets } = this.#deps;
    const url = { ...this.#url, db: 0, login: username ? { username } : {} };
    const refresh = () => void this.find();
    const shared = {
      ...this.#deps,
      masterName: url.masterName,
      onNews: refresh,
      failovers: this.#failovers,
      secrets: () => {
        const { secureContext, sentinelPassword } = secrets?.() ?? {};
        return { secureContext, password: sentinelPassword };
      },
    };
    this.#sentinels = url.seeds.map((seed) => new Sentinel({ ...shared, endpoint: seedEndpoint(url, seed) }));
    this.#stopPolling = runEvery(POLL_MS, refresh);
  }

  /** Follows the view with the highest epoch. */
  #choose(): void {
    const views = this.#sentinels.flatMap((sentinel) => viewOf(sentinel) ?? []);
    const newest = views.filter(({ epoch }) => views.every((other) => other.epoch <= epoch));
    const [view] = newest;
    if (view === undefined || newest.some((one) => formatHostPort(one) === this.announced)) return;
    if (this.#current !== undefined) this.#failovers?.switched();
    this.#current = announcedEndpoint(this.#url, { host: view.host, port: view.port }, this.#deps.addressMap);
    for (const listener of this.#listeners) listener();
  }
}

function viewOf({ latest }: Sentinel): MasterView | undefined {
  return latest instanceof Refusal ? undefined : latest;
}
