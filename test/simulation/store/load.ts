/** Callers that run effects on every lane and enqueue events, retry as a client would, and fill a {@link Ledger}. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Messages, OncewardError, openOnceward } from "../../../clients/typescript/src/index.ts";
import { locationOf } from "../../../src/domain/address.ts";
import { inboxSlot } from "../../../src/store/redis/inbox/keys.ts";
import { readJournal } from "../../journal/read.ts";
import { eventually } from "../../support/eventually.ts";
import { ALL_LANES } from "./faults.ts";
import { type Acknowledged, Ledger, type ReportedGap } from "./ledger.ts";
import { type Client, LONG_LEASE_MS, ONCE, Race, SHORT_LEASE_MS } from "./race.ts";

const RETRY_MS = 200;
/** The share of effects whose first attempt is abandoned and taken over. */
const TAKEOVER_SHARE = 0.2;
const EVENTS_PER_EFFECT = 5;
const RACES_PER_EFFECT = 20;

const laneOf = (slot: number) => slot % ALL_LANES.length;

/** A namespace's inbox is in one lane. These are spread so that each master of a cluster has two. */
export const INBOXES = [5, 15, 26, 37, 48, 58].map((lane) => {
  let n = 0;
  while (laneOf(inboxSlot(`inbox-${n}`)) !== lane) n++;
  return { lane, namespace: `inbox-${n}`, topic: `topic-${n}` };
});

export interface LoadOptions {
  /** Opens a client that is no newer than any of the sidecars. */
  readonly open: typeof openOnceward;
  /** The gRPC addresses of at least two sidecars. */
  readonly sidecars: readonly string[];
  readonly random: () => number;
  /** Pause between two effects of a lane, ms. */
  readonly pauseMs: number;
  /** Adds a {@link Race}. */
  readonly races: boolean;
}

export class Load {
  readonly ledger: Ledger;
  readonly #options: LoadOptions;
  readonly #clients: readonly Client[];
  readonly #callers: Promise<unknown>;
  readonly #race: Race | undefined;
  #isStopping = false;
  #isClosed = false;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.ledger = new Ledger(options.sidecars.length);
    this.#clients = options.sidecars.map((address) => options.open({ address }));
    const callers = [...ALL_LANES.map((lane) => this.#runEffects(lane)), ...INBOXES.map((at) => this.#enqueue(at))];
    this.#race = options.races ? this.#newRace() : undefined;
    this.#callers = Promise.all([...callers, this.#race?.run()]).catch((error) =>
      this.ledger.violations.push(`a caller failed: ${error}`),
    );
  }

  /** Lets the running effects finish, and then checks that every acknowledged result is replayed. */
  async finish(): Promise<void> {
    this.#isStopping = true;
    await this.#callers;
    const byLane = Map.groupBy(this.ledger.results.values(), ({ lane }) => lane);
    const checks = [...byLane.values()].map(async (results) => {
      for (const result of results) await this.#checkReplay(result, result.lane);
    });
    await Promise.all([...checks, this.#race?.check()]);
  }

  /** The gap windows that the sidecars report. */
  async gaps(): Promise<ReportedGap[]> {
    const infos = await Promise.all(this.#clients.map((client) => client.call("AdminService/GetServerInfo", {})));
    // Several sidecars may report the same window.
    const windows = [
      ...new Map(infos.flatMap(({ gapWindows }) => gapWindows).map((gap) => [JSON.stringify(gap), gap])).values(),
    ];
    return windows.map(({ shard, beganAt, noticedAt }) => ({ shard, from: msOf(beganAt), to: msOf(noticedAt) }));
  }

  /** The journal of the effects, through the last sidecar, which is never the latest release. */
  async journal(): ReturnType<typeof readJournal> {
    const client = openOnceward({ address: this.#options.sidecars.at(-1) ?? "" });
    const read = () => readJournal({ call: client.call.bind(client) }, { keyContains: "effect-" });
    return eventually(read, { what: "the journal" }).finally(() => client.close());
  }

  /** The number of deliveries that are still in the inboxes. */
  async backlog(): Promise<number> {
    const lists = INBOXES.map(({ lane, namespace }) => {
      return this.#call(lane, 0, (client) => client.call("InboxService/ListQueues", { namespace }, ONCE));
    });
    const queues = (await Promise.all(lists)).flatMap(({ response }) => response.queues);
    return queues.reduce((sum, { waiting, dead }) => sum + Number(waiting) + Number(dead), 0);
  }

  close(): void {
    this.#isStopping = true;
    this.#isClosed = true;
    for (const client of this.#clients) client.close();
  }

  #newRace(): Race {
    return new Race({
      ledger: this.ledger,
      sidecars: this.#clients.length,
      inbox: INBOXES[0] as (typeof INBOXES)[number], // the list is not empty
      next: () => sleep(this.#options.pauseMs / RACES_PER_EFFECT).then(() => !this.#isStopping),
      call: (sidecar, call) => this.#call(0, sidecar, call),
    });
  }

  /** Each round runs a new effect through one sidecar, and retries the previous effect through the next. */
  async #runEffects(lane: number): Promise<void> {
    const { random, pauseMs } = this.#options;
    let previous: Acknowledged | undefined;
    for (let n = 0, round = 0; !this.#isStopping; n++) {
      const key = `effect-${lane}-${n}`;
      if (laneOf(locationOf({ namespace: "default", operation: "", stream: "", key }).slot) !== lane) continue;
      await sleep(2 * random() * pauseMs);
      const result = await this.#runEffect(lane, key, round++);
      if (previous !== undefined) await this.#checkReplay(previous, round);
      previous = result;
    }
  }

  async #runEffect(lane: number, key: string, sidecar: number): Promise<Acknowledged | undefined> {
    const { ledger } = this;
    const isTakenOver = this.#options.random() < TAKEOVER_SHARE;
    const first = await this.#start(lane, key, sidecar, isTakenOver ? SHORT_LEASE_MS : LONG_LEASE_MS);
    const last = isTakenOver ? await this.#start(lane, key, sidecar + 1, LONG_LEASE_MS) : first;
    if (isTakenOver && last.number <= first.number) ledger.losses.push({ ...first, what: "attempt" });
    const result = { body: Buffer.from(key) };
    const request = { address: { key }, fencingToken: last.fencingToken, kind: "SUCCEEDED", result } as const;
    const { response, ...times } = await this.#call(lane, sidecar, (client) => {
      return client.call("IdempotencyService/Complete", request, ONCE);
    });
    if (response.outcome === "STORED" || response.outcome === "ALREADY_STORED") {
      ledger.results.set(key, { lane, key, ...times });
    } else ledger.losses.push({ ...last, what: "attempt" });
    return ledger.results.get(key);
  }

  /** Begins until an attempt has started. */
  async #start(lane: number, key: string, sidecar: number, leaseMs: number) {
    const request = { address: { key }, leaseMs, attemptId: `${key}-${leaseMs}` };
    for (;;) {
      const { response, ...times } = await this.#begin(lane, sidecar, request);
      if (response.outcome === "STARTED" && response.attempt) {
        const { number, fencingToken } = response.attempt;
        return { lane, key, ...times, number, fencingToken };
      }
      if (response.outcome !== "IN_PROGRESS") throw new Error(`${key}: Begin returned ${response.outcome}`);
      await sleep(SHORT_LEASE_MS);
    }
  }

  async #checkReplay(result: Acknowledged, sidecar: number): Promise<void> {
    const { lane, key } = result;
    const { response } = await this.#begin(lane, sidecar, { address: { key }, attemptId: `${key}-retry` });
    if (response.outcome === "REPLAY" && Buffer.from(response.record?.result?.body ?? "").toString() === key) return;
    this.ledger.losses.push({ ...result, what: "result" });
    this.ledger.results.delete(key);
  }

  async #begin(lane: number, sidecar: number, request: { address: { key: string }; attemptId: string }) {
    const repeatable = { ...request, lapsePolicy: "TAKE_OVER" } as const;
    const begun = await this.#call(lane, sidecar, (client) =>
      client.call("IdempotencyService/Begin", repeatable, ONCE),
    );
    const { outcome, attempt } = begun.response;
    if (outcome === "STARTED") this.ledger.started(request.address.key, BigInt(attempt?.fencingToken ?? 0));
    return begun;
  }

  async #enqueue({ lane, namespace, topic }: (typeof INBOXES)[number]): Promise<void> {
    for (let n = 0; !this.#isStopping; n++) {
      const key = `event-${lane}-${n}`;
      const request = { namespace, topic, key, body: Buffer.from(key) };
      const { response, ...times } = await this.#call(lane, n, (client) => {
        return client.call("InboxService/Enqueue", request, ONCE);
      });
      if (response.outcome === "MISMATCH") throw new Error(`${key}: Enqueue returned MISMATCH`);
      this.ledger.events.set(key, { lane, key, ...times });
      await sleep(this.#options.pauseMs / EVENTS_PER_EFFECT);
    }
  }

  /** Retries a call until it succeeds. `sidecar` is taken modulo their number. */
  async #call<Response>(lane: number, sidecar: number, call: (client: Client) => Promise<Response>) {
    const index = sidecar % this.#clients.length;
    const firstSentAt = Date.now();
    for (;;) {
      const sentAt = Date.now();
      try {
        const response = await call(this.#clients[index] as Client); // an index of the list
        this.ledger.served(lane, index, sentAt);
        return { response, sentAt: firstSentAt, acknowledgedAt: Date.now() };
      } catch (error) {
        if (this.#isClosed || !isTransient(error)) throw error;
        this.ledger.failures[lane] = (this.ledger.failures[lane] ?? 0) + 1;
        await sleep(RETRY_MS);
      }
    }
  }
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof OncewardError)) return false;
  const isSidecarDown = error.code === "UNAVAILABLE" && !error.reason;
  if (isSidecarDown || error.code === "DEADLINE_EXCEEDED") return true;
  return error.reason === "STORE_UNAVAILABLE" || error.reason === "OVERLOADED";
}

function msOf(time: Messages["GapWindow"]["beganAt"]): number {
  return time ? Date.parse(time) : 0;
}
