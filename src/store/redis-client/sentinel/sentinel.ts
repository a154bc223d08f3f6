import type { Redis } from "ioredis";
import { passwordFileHint } from "../../../base/password-file.ts";
import type { HostPort } from "../../../config/redis/seed-url.ts";
import { Connection, isTimeout, refusalIn } from "../connection.ts";
import { type DriverDeps, newDriver } from "../driver.ts";
import { Refusal } from "../refusal.ts";
import type { FailoverListener, RedisEndpoint } from "../url.ts";

const SETTING = "ONCEWARD_STORE";
const LOGIN_SETTINGS = "ONCEWARD_REDIS_SENTINEL_PASSWORD_FILE and, for an ACL user, ONCEWARD_REDIS_SENTINEL_USERNAME";
const SWITCH_CHANNEL = "+switch-master";
/** Only the sentinel that leads a failover publishes these. The first comes at least 100 ms before the promotion. */
const LEADER_CHANNELS = ["+try-failover", "+promoted-slave"];
export const GRANT_LEADER_CHANNELS = `grant &${LEADER_CHANNELS.join(" &")}`;

export interface SentinelDeps extends Pick<DriverDeps, "commandTimeout" | "connectTimeout" | "random" | "secrets"> {
  readonly endpoint: RedisEndpoint;
  readonly masterName: string;
  /** Called when the sentinel may know of a new master. */
  readonly onNews: () => void;
  /** Undefined if the start of a failover does not matter. */
  readonly failovers: Pick<FailoverListener, "cannotListen"> | undefined;
}

/** The master according to one sentinel. Each failover raises the epoch. */
export interface MasterView extends HostPort {
  readonly epoch: number;
  /** True while the sentinel replaces this master although it is up, as for `SENTINEL FAILOVER`. */
  readonly isLeaving: boolean;
  /** How many sentinels it knows, including itself and any that were replaced. */
  readonly sentinels: number;
}

/** One sentinel: a connection for queries, and one that listens for failovers. */
export class Sentinel {
  /** The result of the last query; undefined before the first. */
  latest: MasterView | Refusal | undefined;
  /** Why failover messages cannot be received; undefined if they can. */
  subscriptionProblem: Refusal | undefined;
  readonly #deps: SentinelDeps;
  readonly #connection: Connection;
  readonly #subscriber: Redis;
  readonly #firstAttempt = Promise.withResolvers<void>();
  #down: Refusal | undefined;
  #isStartTaken = false;
  #lacksLeaderChannels = false;

  constructor(deps: SentinelDeps) {
    this.#deps = deps;
    this.#connection = new Connection({
      ...deps,
      name: deps.endpoint.address,
      setting: SETTING,
      onReady: () => {
        this.#down = undefined;
        this.#firstAttempt.resolve();
        deps.onNews();
      },
      onDown: (why) => {
        this.#down = why;
        this.#firstAttempt.resolve();
      },
    });
    this.#subscriber = newDriver({ ...deps, onReady: () => void this.#subscribe(), onDown: () => {} });
    this.#subscriber.on("message", (_channel: string, message: string) => {
      if (message.startsWith(`master ${deps.masterName} `)) this.#isStartTaken = false; // +try-failover
      if (message.split(" ").includes(deps.masterName)) deps.onNews();
    });
    this.#connection.open();
    this.#subscriber.connect().catch(() => {}); // the driver retries, and the other connection reports the reason
  }

  get address(): string {
    return this.#deps.endpoint.address;
  }

  /** True if this sentinel's ACL hides the start of a failover. */
  get lacksLeaderChannels(): boolean {
    return this.#lacksLeaderChannels;
  }

  /** Asks for the master, and updates {@link latest}. Never rejects. */
  async query(): Promise<void> {
    await this.#firstAttempt.promise;
    if (this.subscriptionProblem !== undefined) void this.#subscribe();
    else if (this.#lacksLeaderChannels) void this.#subscribeToLeader();
    this.latest = await this.#readMaster().catch((error: unknown) => this.#explain(error));
  }

  /** Returns true once for each failover that {@link latest} shows before its promotion. */
  takeFailoverStart(): boolean {
    const wasTaken = this.#isStartTaken;
    this.#isStartTaken = !(this.latest instanceof Refusal) && this.latest?.isLeaving === true;
    return this.#isStartTaken && !wasTaken;
  }

  close(): void {
    this.#firstAttempt.resolve();
    this.#connection.close();
    this.#subscriber.disconnect();
  }

  async #readMaster(): Promise<MasterView | Refusal> {
    const { masterName } = this.#deps;
    // The epoch is read first, so that an old address never comes with a new epoch.
    const [state, address] = await Promise.allSettled([
      this.#connection.send("sentinel", "master", masterName),
      this.#connection.send("sentinel", "get-master-addr-by-name", masterName),
    ]);
    if (address.status === "rejected") throw address.reason;
    if (!Array.isArray(address.value)) return this.#unknownMaster();
    if (state.status === "rejected") throw state.reason;
    const epoch = Number(fieldOf(state.value, "config-epoch"));
    const [host = "", port] = address.value.map(String);
    const flags = fieldOf(state.value, "flags").split(",");
    // From the promotion until the failover ends, the two replies name different servers.
    const isPromoted = host !== fieldOf(state.value, "ip") || port !== fieldOf(state.value, "port");
    const isLeaving = flags.includes("failover_in_progress") && !flags.includes("s_down") && !isPromoted;
    const sentinels = Number(fieldOf(state.value, "num-other-sentinels")) + 1;
    return { host: host.toLowerCase(), port: Number(port), epoch, isLeaving, sentinels };
  }

  async #unknownMaster(): Promise<Refusal> {
    const masters = await this.#connection.send("sentinel", "masters").catch(() => []);
    const names = (Array.isArray(masters) ? masters : []).map((master) => fieldOf(master, "name"));
    const known = names.length === 0 ? "" : ` (it monitors ${names.join(", ")})`;
    const problem = `it has no master named ${this.#deps.masterName}${known}`;
    return new Refusal("UNKNOWN_MASTER", `${problem}: correct the master name in ${SETTING}`);
  }

  #explain(error: unknown): Refusal {
    const refusal = refusalIn(error) ?? (isTimeout(error) ? undefined : this.#down);
    if (refusal === undefined) return new Refusal("ETIMEDOUT", "it does not respond: check whether it hangs");
    const { code, message } = refusal;
    if (code === "NOAUTH") return new Refusal(code, `it requires a password (${code}): set ${LOGIN_SETTINGS}`);
    if (code === "WRONGPASS") {
      const hint = passwordFileHint(this.#deps.secrets?.().password);
      return new Refusal(code, `authentication failed (${code}): check ${LOGIN_SETTINGS}${hint}`);
    }
    if (!/unknown command .sentinel/i.test(message)) return refusal;
    const fix = `use the sentinels' ports (usually 26379) in ${SETTING}, or write redis:// for a single Redis`;
    return new Refusal("NOT_SENTINEL", `it is not a sentinel: ${fix}`);
  }

  async #subscribe(): Promise<void> {
    try {
      await this.#subscriber.subscribe(SWITCH_CHANNEL);
      this.subscriptionProblem = undefined;
      await this.#subscribeToLeader();
      this.#deps.onNews(); // a message may have been missed
    } catch (error) {
      if (!isDenied(error)) return;
      const fix = `grant +subscribe &${SWITCH_CHANNEL}`;
      this.subscriptionProblem = new Refusal("NOPERM", `failovers are noticed late (NOPERM): ${fix}`);
    }
  }

  /** A separate command, because an ACL without these channels would reject the other channel too. */
  async #subscribeToLeader(): Promise<void> {
    const { failovers } = this.#deps;
    if (failovers === undefined) return;
    const lacks = await this.#subscriber.subscribe(...LEADER_CHANNELS).then(() => false, isDenied);
    const fix = `${GRANT_LEADER_CHANNELS} on this sentinel`;
    if (lacks && !this.#lacksLeaderChannels) failovers.cannotListen(this.address, fix);
    this.#lacksLeaderChannels = lacks;
  }
}

function isDenied(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith("NOPERM");
}

/** Reads a field of a reply that alternates names and values. */
function fieldOf(reply: unknown, name: string): string {
  const texts = Array.isArray(reply) ? reply.map(String) : [];
  return texts[texts.findIndex((text, at) => at % 2 === 0 && text === name) + 1] ?? "";
}
