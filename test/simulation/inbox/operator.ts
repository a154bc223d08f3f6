/** The drill's settings, and the changes that an operator makes to them while events wait. */

import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { eventually } from "../../support/eventually.ts";
import type { RunningSidecar } from "../../support/sidecar.ts";
import { secretOf, type Target } from "./target.ts";

/** Requests in flight per sidecar and target. A kill can repeat at most these. */
export const CONCURRENCY = 16;
/** A round has one step before each of so many kills, so every change has to survive a restart. */
export const ROUND_STEPS = 5;
const SOURCE = "/hooks/github";
const WAIT_MS_MAX = 60_000;

export class Operator {
  /** The generation of the secret that the sender signs with. */
  senderSecret = 0;
  isPaused = false;
  readonly counts = { rotations: 0, moves: 0 };
  /** The most requests that the upstream received during one pause. */
  pausedRequestsMax = 0;

  readonly #file: string;
  readonly #upstream: Target;
  readonly #audit: Target;
  /** The generations of the secrets in the settings. */
  #listed = [0];
  #requestsAtPause = 0;

  constructor(folder: string, [upstream, audit]: readonly [Target, Target]) {
    this.#file = join(folder, "onceward.yaml");
    this.#upstream = upstream;
    this.#audit = audit;
  }

  /** Writes the first settings, and returns the environment that has the secrets for so many steps. */
  prepare(steps: number): Record<string, string> {
    this.#write();
    const secrets = Array.from({ length: Math.ceil(steps / ROUND_STEPS) + 1 }, (_, generation) =>
      [this.#upstream, this.#audit].map(({ name }) => [variableOf(name, generation), secretOf(name, generation)]),
    );
    return { ONCEWARD_CONFIG: this.#file, ...Object.fromEntries(secrets.flat()) };
  }

  /** The first three steps of a round follow "Rotating a webhook secret" in the manual, for both targets. */
  async step(number: number, sidecars: readonly RunningSidecar[]): Promise<void> {
    const generation = Math.floor(number / ROUND_STEPS) + 1;
    const step = number % ROUND_STEPS;
    if (step === 0) {
      await callQueue(sidecars.at(0), "PauseQueue");
      [this.isPaused, this.#requestsAtPause] = [true, this.#upstream.counts.requests];
      this.#listed = [generation - 1, generation];
      await this.#reload(sidecars);
    } else if (step === 1) this.senderSecret = generation;
    else if (step === 2) {
      [this.#upstream.secret, this.#audit.secret, this.#listed] = [generation, generation, [generation]];
      await this.#reload(sidecars);
      this.pausedRequestsMax = Math.max(this.pausedRequestsMax, this.#upstream.counts.requests - this.#requestsAtPause);
      await callQueue(sidecars.at(-1), "ResumeQueue");
      this.isPaused = false;
      this.counts.rotations++;
    } else if (step === 3) {
      const before = this.#audit.counts.misdirected;
      await this.#audit.listen();
      await eventually(() => this.#audit.counts.misdirected > before, { timeout: WAIT_MS_MAX }).catch(() => {});
      await this.#reload(sidecars);
      this.counts.moves++;
    }
  }

  async #reload(sidecars: readonly RunningSidecar[]): Promise<void> {
    const reloads = () => sidecars.map((sidecar) => sidecar.stdout().split('"msg":"reloaded ').length);
    const before = reloads();
    this.#write();
    const isReloaded = () => reloads().every((count, index) => count !== before[index]);
    if (!(await eventually(isReloaded).catch(() => false)))
      throw new Error(`no reload: ${sidecars[0]?.stdout().slice(-4000)}`);
  }

  #write(): void {
    const secrets = ({ name }: Target) => this.#listed.map((generation) => `env:${variableOf(name, generation)}`);
    const retries = { backoff_base: "20ms", backoff_cap: "500ms", breaker_pause: "50ms", breaker_pause_max: "500ms" };
    // On a busy machine, 60 attempts could be used up before a new URL is loaded.
    const common = { concurrency: CONCURRENCY, max_attempts: 1000, ...retries };
    const webhook = { path: SOURCE, scheme: "github", secrets: secrets(this.#upstream) };
    const order = { stream: "json:/drill/stream", sequence: "json:/drill/sequence", order: "next" };
    const audit = { url: `http://${this.#audit.address}/in`, secrets: secrets(this.#audit), ...common };
    const settings = {
      // On a busy machine, a Complete that times out would cause a repeat without a kill.
      redis_command_timeout: "30s",
      webhooks: [{ ...webhook, ...order, targets: ["upstream", "audit"] }],
      targets: { upstream: common, audit },
    };
    writeFileSync(`${this.#file}.new`, JSON.stringify(settings));
    renameSync(`${this.#file}.new`, this.#file);
  }
}

function variableOf(target: string, generation: number): string {
  return `${target.toUpperCase()}_SECRET_${generation}`;
}

async function callQueue(sidecar: RunningSidecar | undefined, method: "PauseQueue" | "ResumeQueue"): Promise<void> {
  if (sidecar === undefined) throw new Error("no sidecar is running");
  const client = openOnceward({ address: sidecar.ready.listen, timeoutMs: WAIT_MS_MAX });
  try {
    await client.call(`InboxService/${method}`, { source: SOURCE, target: "upstream", reason: "drill" });
  } finally {
    client.close();
  }
}
