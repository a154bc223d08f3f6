/**
 * Sends GitHub webhooks through the inbox to two failing targets, while sidecars are killed with SIGKILL and an
 * operator pauses a queue, rotates the secrets and changes a URL.
 */
import { createHmac } from "node:crypto";
import { Agent, request } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { seeded } from "../../../src/demo/webhooks.ts";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { type RunningSidecar, startProcess } from "../../support/sidecar.ts";
import { Operator } from "./operator.ts";
import { bodyOf, type DrillEvent, makePlan, type Send } from "./plan.ts";
import { secretOf, Target } from "./target.ts";

export interface DrillOptions {
  readonly seed: number;
  readonly events: number;
  readonly kills: number;
  readonly sidecars: number;
  /** As in ONCEWARD_STORE. */
  readonly store: string;
  readonly folder: string;
  readonly onProgress: (line: string) => void;
}

const SENDERS = 32;
const RESEND_MS = 200;
const PROGRESS_MS = 15_000;
/** A drill without a new acknowledgement or delivery for this long has lost an event. Recovery takes about 10 s. */
const STALL_MS = 120_000;

export class Drill {
  readonly acknowledged = new Set<number>();
  readonly targets: readonly [upstream: Target, audit: Target];
  readonly operator: Operator;
  /** Events that were acknowledged with a secret that was then removed, and reached the upstream after that. */
  resigned = 0;
  /** Unexpected responses and exits. */
  readonly problems: string[] = [];
  kills = 0;

  readonly #options: DrillOptions;
  readonly #sends: readonly Send[];
  readonly #random: () => number;
  /** Separate, so that the number of resends does not change the faults. */
  readonly #sendRandom: () => number;
  readonly #agent = new Agent({ keepAlive: true });
  /** An entry is undefined while its sidecar restarts. */
  readonly #sidecars: (RunningSidecar | undefined)[] = [];
  /** The generation of the secret with which each event was first acknowledged. */
  readonly #secrets = new Map<number, number>();
  #environment: Readonly<Record<string, string>> = {};
  #isOver = false;

  constructor(options: DrillOptions) {
    const { events, sends } = makePlan(options.seed, options.events);
    this.#options = options;
    this.#sends = sends;
    this.#random = seeded(options.seed + 1);
    this.#sendRandom = seeded(~options.seed);
    this.targets = [
      new Target("upstream", events, seeded(options.seed + 2)),
      new Target("audit", events, seeded(options.seed + 3)),
    ];
    this.operator = new Operator(options.folder, this.targets);
    const [upstream] = this.targets;
    upstream.onDelivered = (id) => {
      if ((this.#secrets.get(id) ?? upstream.secret) < upstream.secret) this.resigned++;
    };
  }

  /** Resolves when the inbox is empty, or when the drill has stalled. */
  async run(): Promise<void> {
    const { folder, store, sidecars, kills } = this.#options;
    const [upstream, audit] = this.targets;
    await Promise.all([upstream.listen(join(folder, "upstream.sock")), audit.listen()]);
    this.#environment = {
      ...{
        ONCEWARD_STORE: store,
        ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
        ...GUARD_CHOICES,
        ONCEWARD_HTTP_UPSTREAM: upstream.address,
      },
      ...this.operator.prepare(kills),
    };
    try {
      for (let index = 0; index < sidecars; index++) await this.#start(index);
      await Promise.race([this.#sendAll().then(() => this.#drained()), this.#watch()]);
    } finally {
      this.#isOver = true;
      this.#options.onProgress(this.#progress());
      this.#agent.destroy();
      await Promise.all(this.#sidecars.map((_, index) => this.#kill(index)));
      await Promise.all(this.targets.map((target) => target.close()));
    }
  }

  async #start(index: number): Promise<void> {
    const sidecar = await startProcess(this.#environment);
    this.#sidecars[index] = sidecar;
    void sidecar.exited.then(() => {
      if (this.#sidecars[index] === sidecar) this.problems.push(`a sidecar exited: ${sidecar.stderr()}`);
    });
  }

  async #kill(index: number): Promise<void> {
    const sidecar = this.#sidecars[index];
    this.#sidecars[index] = undefined;
    sidecar?.signal("SIGKILL");
    await sidecar?.exited;
  }

  /** Kills are spread evenly over the sends. Senders continue during a kill, but wait for it before the next one. */
  async #sendAll(): Promise<void> {
    const sendsPerKill = this.#sends.length / (this.#options.kills + 1);
    let [next, planned, faults] = [0, 0, Promise.resolve()];
    const sender = async () => {
      while (next < this.#sends.length && !this.#isOver) {
        const index = next++;
        if (Math.floor(index / sendsPerKill) > planned) {
          planned++;
          faults = faults.then(() => this.#injectFaults());
        }
        while (this.kills < planned - 1 && !this.#isOver) await Promise.race([faults, sleep(RESEND_MS)]);
        await this.#send(this.#sends[index]!);
      }
    };
    await Promise.all(Array.from({ length: SENDERS }, sender));
    await faults;
  }

  /** After a step of the operator, kills a sidecar during a delivery, restarts it, and may take a target down. */
  async #injectFaults(): Promise<void> {
    const index = Math.floor(this.#random() * this.#sidecars.length);
    await this.operator.step(
      this.kills,
      this.#sidecars.filter((sidecar) => sidecar !== undefined),
    );
    const watchesUpstream = this.#random() < 0.5 && !this.operator.isPaused;
    const [watched, failing] = watchesUpstream ? this.targets : [this.targets[1], this.targets[0]];
    const hasOutage = this.#random() < 0.5;
    await Promise.race([new Promise<void>((resolve) => (watched.onRequest = resolve)), sleep(2000)]);
    await this.#kill(index);
    if (this.#isOver) return;
    await this.#start(index);
    if (hasOutage) await failing.outage();
    this.kills++;
  }

  /** Sends one copy. The last copy is resent until the event is acknowledged, since a gap would block its stream. */
  async #send({ event, isLastCopy }: Send): Promise<void> {
    do {
      const sidecar = this.#sidecars[Math.floor(this.#sendRandom() * this.#sidecars.length)];
      const secret = this.operator.senderSecret;
      const status = sidecar === undefined ? undefined : await this.#post(sidecar, event, secret);
      if (status === 200 && !this.#secrets.has(event.id)) this.#secrets.set(event.id, secret);
      if (status === 200) this.acknowledged.add(event.id);
      else await sleep(RESEND_MS);
      if (![undefined, 200, 503].includes(status)) this.problems.push(`event ${event.id} got status ${status}`);
    } while (isLastCopy && !this.acknowledged.has(event.id) && !this.#isOver);
  }

  /** Resolves with the status, or with undefined if there is no response. */
  #post({ ready }: RunningSidecar, event: DrillEvent, generation: number): Promise<number | undefined> {
    const body = bodyOf(event);
    const secret = secretOf("upstream", generation);
    const headers = {
      "content-type": "application/json",
      "x-github-event": event.type,
      "x-github-delivery": `delivery-${event.id}`,
      "x-hub-signature-256": `sha256=${createHmac("sha256", secret).update(body).digest("hex")}`,
    };
    return new Promise((resolve) => {
      request(`http://${ready.http}/hooks/github`, { method: "POST", headers, agent: this.#agent })
        .on("response", (response) => resolve(response.resume().statusCode))
        .on("error", () => resolve(undefined))
        .end(body);
    });
  }

  /** Waits until the sidecar reports no entries, so that late repeats are checked too. */
  async #drained(): Promise<void> {
    while (!this.#isOver) {
      await sleep(500);
      if (this.targets.some(({ delivered }) => delivered.size < this.acknowledged.size)) continue;
      const metrics = await (await fetch(`http://${this.#sidecars[0]?.ready.ops}/metrics`)).text();
      const entries = metrics.split("\n").filter((line) => line.startsWith("onceward_inbox_entries{"));
      if (entries.length > 0 && entries.every((line) => line.endsWith(" 0"))) return;
    }
  }

  /** Reports progress, and returns if there is none. */
  async #watch(): Promise<void> {
    let [last, idleMs] = [0, 0];
    while (idleMs < STALL_MS && this.problems.length === 0) {
      await sleep(PROGRESS_MS, undefined, { ref: false });
      if (this.#isOver) return;
      this.#options.onProgress(this.#progress());
      const done = this.targets.reduce((sum, { delivered }) => sum + delivered.size, this.acknowledged.size);
      [last, idleMs] = [done, done === last ? idleMs + PROGRESS_MS : 0];
    }
    const logs = this.#sidecars.map((sidecar) => sidecar?.stdout().slice(-4000));
    this.problems.push(`the drill stopped early. The last log lines:\n${logs.join("\n")}`);
  }

  #progress(): string {
    const targets = this.targets.map(
      ({ name, delivered, counts, violations }) =>
        `${name} has ${delivered.size} (${counts.failures} failed requests, ${counts.repeats} repeats, ` +
        `${violations.length} violations)`,
    );
    const { rotations, moves } = this.operator.counts;
    const changes = `${rotations} pauses and rotations (${this.resigned} events re-signed), ${moves} new URLs`;
    return [`${this.acknowledged.size} events acknowledged`, `${this.kills} kills`, changes, ...targets].join(", ");
  }
}
