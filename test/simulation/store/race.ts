/** Callers that send the same effects and events to all sidecars concurrently, and fill a {@link Ledger}. */
import { setTimeout as sleep } from "node:timers/promises";
import type { openOnceward } from "../../../clients/typescript/src/index.ts";
import type { Acknowledged, Ledger } from "./ledger.ts";

export type Client = ReturnType<typeof openOnceward>;
type Times = Pick<Acknowledged, "sentAt" | "acknowledgedAt">;

export const ONCE = { timeoutMs: 10_000, retry: false } as const;
/** No long lease lapses during a run, so an effect that starts again was lost. */
export const LONG_LEASE_MS = 3_600_000;
export const SHORT_LEASE_MS = 100;
const POLL_MS = 50;
/** Of this many keys, one has an abandoned attempt, which the sidecars race to take over. */
const TAKEOVER_EVERY = 3;
/** A race needs a store without lanes. */
const lane = 0;

export interface RaceOptions {
  readonly ledger: Ledger;
  readonly sidecars: number;
  readonly inbox: { readonly namespace: string; readonly topic: string };
  /** Waits between two rounds, and returns false if there is no next one. */
  readonly next: () => Promise<boolean>;
  /** Retries a call until it succeeds. */
  readonly call: <Response>(
    sidecar: number,
    call: (client: Client) => Promise<Response>,
  ) => Promise<{ readonly response: Response } & Times>;
}

interface Stream {
  readonly name: string;
  /** The highest sequence numbers whose Complete was sent, and whose result was acknowledged. */
  executed: number;
  finished: number;
  /** It went back after a loss, so it is abandoned. */
  isRewound: boolean;
}

interface Effect {
  readonly key: string;
  readonly order?: { readonly stream: Stream; readonly sequence: number };
  /** The latest attempt with a long lease. */
  attempt?: Acknowledged;
  result?: Acknowledged;
}

export class Race {
  readonly #options: RaceOptions;
  readonly #effects: Effect[] = [];
  #attempts = 0;

  constructor(options: RaceOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    await Promise.all([this.#raceKeys(), this.#raceStreams(), this.#raceEvents()]);
  }

  /** Checks that every acknowledged result is replayed. */
  async check(): Promise<void> {
    const effects = this.#effects.values();
    await this.#onAll(async (sidecar) => {
      for (const effect of effects) {
        if (effect.result === undefined) continue;
        const { response } = await this.#begin(effect, sidecar, SHORT_LEASE_MS);
        if (response.outcome !== "REPLAY") this.#options.ledger.losses.push({ ...effect.result, what: "result" });
      }
    });
  }

  #onAll<Result>(work: (sidecar: number) => Promise<Result>): Promise<Result[]> {
    return Promise.all(Array.from({ length: this.#options.sidecars }, (_, sidecar) => work(sidecar)));
  }

  async #raceKeys(): Promise<void> {
    for (let n = 0; await this.#options.next(); n++) {
      const effect = { key: `race-${n}` };
      if (n % TAKEOVER_EVERY === 0) await this.#begin(effect, n, SHORT_LEASE_MS);
      await this.#race(effect);
    }
  }

  /** Two sequence numbers are sent concurrently, the later one first. */
  async #raceStreams(): Promise<void> {
    let stream: Stream | undefined;
    for (let n = 0; await this.#options.next(); n++) {
      if (stream?.isRewound !== false) stream = { name: `stream-${n}`, executed: 0, finished: 0, isRewound: false };
      const orders = [
        { stream, sequence: stream.finished + 2 },
        { stream, sequence: stream.finished + 1 },
      ];
      await Promise.all(orders.map((order) => this.#race({ key: `${order.stream.name}-${order.sequence}`, order })));
    }
  }

  async #raceEvents(): Promise<void> {
    const { ledger, inbox, call, next } = this.#options;
    for (let n = 0; await next(); n++) {
      const key = `race-event-${n}`;
      const request = { namespace: inbox.namespace, topic: inbox.topic, key, body: Buffer.from(key) };
      let accepted: Acknowledged | undefined;
      await this.#onAll(async (sidecar) => {
        const { response, ...times } = await call(sidecar, (one) => one.call("InboxService/Enqueue", request, ONCE));
        if (response.outcome === "MISMATCH") throw new Error(`${key}: Enqueue returned MISMATCH`);
        ledger.events.set(key, { lane, key, ...times });
        if (response.outcome !== "ACCEPTED") return;
        if (accepted !== undefined) ledger.losses.push({ ...accepted, what: "event" });
        accepted = { lane, key, ...times };
      });
    }
  }

  async #race(effect: Effect): Promise<void> {
    this.#effects.push(effect);
    await this.#onAll(async (sidecar) => {
      while (!effect.order?.stream.isRewound && !(await this.#try(effect, sidecar))) await sleep(POLL_MS);
    });
  }

  /** Returns true once the effect has a result. */
  async #try(effect: Effect, sidecar: number): Promise<boolean> {
    const { ledger, call } = this.#options;
    const { key, order } = effect;
    const finishedBefore = order?.stream.finished ?? 0;
    const { response, ...times } = await this.#begin(effect, sidecar, LONG_LEASE_MS);
    if (response.outcome === "REPLAY") return this.#finished(effect, times);
    if (response.outcome === "IN_PROGRESS") return false;
    if (response.outcome === "GAP" && order !== undefined) {
      if (Number(response.expectedSequence) <= finishedBefore) this.#noteRewind(order.stream, finishedBefore);
      return false;
    }
    if (response.outcome !== "STARTED") throw new Error(`${key}: Begin returned ${response.outcome}`);
    if (effect.attempt !== undefined) ledger.losses.push({ ...effect.attempt, what: "attempt" });
    const attempt = { lane, key, ...times };
    effect.attempt = attempt;
    if (order !== undefined) {
      if (order.sequence > order.stream.executed + 1) ledger.violations.push(`${key} started before its predecessor`);
      order.stream.executed = Math.max(order.stream.executed, order.sequence);
    }
    const fencingToken = response.attempt?.fencingToken ?? 0n;
    const request = { address: addressOf(effect), fencingToken, kind: "SUCCEEDED" } as const;
    const completed = await call(sidecar, (client) => client.call("IdempotencyService/Complete", request, ONCE));
    if (["STORED", "ALREADY_STORED"].includes(completed.response.outcome)) return this.#finished(effect, completed);
    ledger.losses.push({ ...attempt, what: "attempt" });
    return false;
  }

  #noteRewind(stream: Stream, sequence: number): void {
    stream.isRewound = true;
    const lost = this.#effects.findLast(({ order }) => order?.stream === stream && order.sequence === sequence);
    if (lost?.result !== undefined) this.#options.ledger.losses.push({ ...lost.result, what: "result" });
  }

  #finished(effect: Effect, { sentAt, acknowledgedAt }: Times): true {
    const { key, order } = effect;
    effect.result = { lane, key, sentAt: effect.attempt?.sentAt ?? sentAt, acknowledgedAt };
    if (order !== undefined) order.stream.finished = Math.max(order.stream.finished, order.sequence);
    return true;
  }

  async #begin(effect: Effect, sidecar: number, leaseMs: number) {
    const { ledger, call } = this.#options;
    const ordering = effect.order && { ordering: { sequence: effect.order.sequence, mode: "STRICT_NEXT" as const } };
    const request = { address: addressOf(effect), leaseMs, attemptId: `racer-${this.#attempts++}`, ...ordering };
    const repeatable = { ...request, lapsePolicy: "TAKE_OVER" } as const;
    const begun = await call(sidecar, (client) => client.call("IdempotencyService/Begin", repeatable, ONCE));
    const { outcome, attempt } = begun.response;
    if (outcome === "STARTED") ledger.started(effect.key, BigInt(attempt?.fencingToken ?? 0));
    return begun;
  }
}

function addressOf({ key, order }: Effect) {
  return { key, stream: order?.stream.name ?? "" };
}
