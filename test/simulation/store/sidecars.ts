/** Sidecar processes on one store, and the target to which their inboxes deliver. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { freshFolder, type RunningSidecar, startProcess } from "../../support/sidecar.ts";
import { INBOXES } from "./load.ts";

const RETRIES = { backoff_base: "100ms", backoff_cap: "500ms", breaker_pause: "200ms", breaker_pause_max: "500ms" };

export class Sidecars {
  readonly processes: RunningSidecar[] = [];
  /** The bodies of the events that the target has accepted. */
  readonly delivered = new Set<string>();
  /** While false, the target rejects events, so that they exist only in the store. */
  isTargetUp = true;
  readonly #folder = freshFolder();
  readonly #target = createServer(async (request, response) => {
    const body = await text(request).catch(() => "");
    if (this.isTargetUp) this.delivered.add(body);
    response.writeHead(this.isTargetUp ? 200 : 503).end();
  });

  async start(count: number, settings: Readonly<Record<string, string>>): Promise<void> {
    await once(this.#target.listen(0, "127.0.0.1"), "listening");
    const url = `http://127.0.0.1:${(this.#target.address() as AddressInfo).port}/`; // it listens on TCP
    const topics = INBOXES.map(({ namespace, topic }) => ({ name: topic, namespace, targets: ["audit"] }));
    const config = join(this.#folder.path, "onceward.json");
    writeFileSync(config, JSON.stringify({ topics, targets: { audit: { url, sign: "none", ...RETRIES } } }));
    for (let n = 0; n < count; n++) this.processes.push(await startProcess({ ...settings, ONCEWARD_CONFIG: config }));
  }

  async stop(): Promise<void> {
    for (const sidecar of this.processes) sidecar.signal("SIGKILL");
    await Promise.all(this.processes.map(({ exited }) => exited));
    this.#target.close().closeAllConnections();
    this.#folder.remove();
  }
}
