/** Sidecar processes on one store, and the target to which their inboxes deliver. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { releasedPath } from "../../contract/tree.ts";
import { freshFolder, LONG_TIMEOUTS, type RunningSidecar, startProcess } from "../../support/sidecar.ts";
import { Link } from "../system/link.ts";
import { INBOXES } from "./load.ts";

/** An empty variable selects the default. The run checks how soon service resumes with those. */
const DEFAULT_TIMEOUTS = Object.fromEntries(Object.keys(LONG_TIMEOUTS).map((name) => [name, ""]));

/** With a short timeout, the deliveries of a killed sidecar are soon claimed again. */
const RETRIES = {
  timeout: "3s",
  backoff_base: "100ms",
  backoff_cap: "500ms",
  breaker_pause: "200ms",
  breaker_pause_max: "500ms",
};

export class Sidecars {
  readonly processes: RunningSidecar[] = [];
  /** The bodies of the events that the target has accepted. */
  readonly delivered = new Set<string>();
  /** While false, the target rejects events, so that they exist only in the store. */
  isTargetUp = true;
  /** Their gRPC addresses, which stay the same over a restart. */
  readonly links: Link[] = [];
  /** When a sidecar was first killed, in ms since 1970. */
  firstKilledAt = Number.POSITIVE_INFINITY;
  #settings: Readonly<Record<string, string>> = {};
  readonly isFirstReleased: boolean;
  readonly #folder = freshFolder();
  readonly #target = createServer(async (request, response) => {
    const body = await text(request).catch(() => "");
    if (this.isTargetUp) this.delivered.add(body);
    response.writeHead(this.isTargetUp ? 200 : 503).end();
  });

  constructor(isFirstReleased = false) {
    this.isFirstReleased = isFirstReleased;
  }

  async start(count: number, settings: Readonly<Record<string, string>>): Promise<void> {
    await once(this.#target.listen(0, "127.0.0.1"), "listening");
    const url = `http://127.0.0.1:${(this.#target.address() as AddressInfo).port}/`; // it listens on TCP
    const topics = INBOXES.map(({ namespace, topic }) => ({ name: topic, namespace, targets: ["audit"] }));
    const config = join(this.#folder.path, "onceward.json");
    writeFileSync(config, JSON.stringify({ topics, targets: { audit: { url, sign: "none", ...RETRIES } } }));
    this.#settings = { ...settings, ONCEWARD_CONFIG: config, ONCEWARD_JOURNAL: "90d" };
    for (let n = 0; n < count; n++) await this.#startOne(n);
  }

  /** Kills a sidecar, and starts it again after `meanwhile`. */
  async restart(index: number, meanwhile?: () => Promise<void>): Promise<void> {
    this.firstKilledAt = Math.min(this.firstKilledAt, Date.now());
    this.processes[index]?.signal("SIGKILL");
    this.links[index]?.close();
    await Promise.all([this.processes[index]?.exited, meanwhile?.()]);
    await this.#startOne(index);
  }

  async stop(): Promise<void> {
    for (const sidecar of this.processes) sidecar.signal("SIGKILL");
    await Promise.all(this.processes.map(({ exited }) => exited));
    this.#target.close().closeAllConnections();
    for (const link of this.links) link.close();
    this.#folder.remove();
  }

  async #startOne(index: number): Promise<void> {
    const command =
      this.isFirstReleased && index === 0
        ? ([process.execPath, releasedPath("src/main.ts"), "serve"] as const)
        : undefined;
    const sidecar = await startProcess({ ...DEFAULT_TIMEOUTS, ...this.#settings }, command);
    this.processes[index] = sidecar;
    this.links[index] ??= new Link();
    await this.links[index].open(Number(sidecar.ready.listen.split(":").at(-1)));
  }
}
