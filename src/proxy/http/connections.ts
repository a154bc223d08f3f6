/** Limits the proxy's connections, so that file descriptors remain for the store, health checks and the API. */
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { variableName } from "../../config/variables.ts";
import type { ServiceDeps } from "../../service/context.ts";
import type { HttpCounters } from "../../telemetry/http-counters.ts";
import { type ThrottledWarn, throttledWarnings } from "../../telemetry/throttled-warnings.ts";

/** The descriptors reserved for the rest of the sidecar: a quarter of the limit, but no more than this. */
const RESERVED_MAX = 2048;
/** The share of the proxy's descriptors that clients may use. The rest connects their requests to the upstream. */
const CLIENT_SHARE = 2 / 3;

const RAISE_DESCRIPTORS = "raise the limit of open files (ulimit -n)";

/** Counts the proxy's connections on both sides, and decides whether there is room for another. */
export class Connections {
  readonly #counts: HttpCounters;
  readonly #warn: ThrottledWarn;
  readonly #clientsMax: number;
  readonly #totalMax: number;
  readonly #isLimitedBySetting: boolean;
  #upstreams = 0;

  constructor({ settings, http, logger }: ServiceDeps, descriptors: number = descriptorLimit()) {
    this.#counts = http;
    this.#warn = throttledWarnings(logger);
    this.#totalMax = descriptors - Math.min(Math.ceil(descriptors / 4), RESERVED_MAX);
    this.#clientsMax = Math.min(settings.http_connections_max, Math.floor(this.#totalMax * CLIENT_SHARE));
    this.#isLimitedBySetting = this.#clientsMax === settings.http_connections_max;
  }

  /** Counts a client's new connection, or closes it. */
  admitClient(socket: Socket): void {
    const isAtLimit = this.#counts.connections >= this.#clientsMax;
    if (isAtLimit || this.#isFull()) {
      const isSetting = isAtLimit && this.#isLimitedBySetting;
      this.#reject(isSetting ? `raise ${variableName("http_connections_max")}` : RAISE_DESCRIPTORS);
      socket.destroy();
      return;
    }
    this.#counts.connections++;
    socket.on("close", this.#onClientClose);
  }

  /**
   * Connects to the upstream, or returns undefined if there is no room. Limiting the client connections does not limit
   * these: a client can pipeline several requests, or disconnect while its request continues.
   */
  openUpstream(connect: () => Socket): Socket | undefined {
    if (this.#isFull()) return void this.#reject(RAISE_DESCRIPTORS);
    const socket = connect();
    this.#upstreams++;
    return socket.on("close", this.#onUpstreamClose);
  }

  readonly #onClientClose = (): void => void this.#counts.connections--;
  readonly #onUpstreamClose = (): void => void this.#upstreams--;

  #isFull(): boolean {
    return this.#counts.connections + this.#upstreams >= this.#totalMax;
  }

  #reject(fix: string): void {
    this.#counts.rejectedConnections++;
    const fields = { clients: this.#counts.connections, upstream: this.#upstreams };
    this.#warn(fix, fields, `the HTTP proxy has too many connections and rejects new ones; add sidecars, or ${fix}`);
  }
}

/** The process's limit of open files. It can be read only on Linux; elsewhere only `http_connections_max` applies. */
function descriptorLimit(): number {
  try {
    return Number(/^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}
