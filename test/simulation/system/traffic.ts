/** Senders on every path. They retry until they get a final response, and send some requests twice. */
import { setTimeout as sleep } from "node:timers/promises";
import { seeded } from "../../../src/demo/webhooks.ts";
import { SENDER_SECRETS, sendAs } from "../../support/webhook-senders.ts";
import { PATHS, type Path, type Request } from "./check.ts";
import type { Deployment } from "./deployment.ts";
import type { Member } from "./member.ts";

export interface SenderOptions {
  /** The average pause between two new requests of a path. */
  readonly pauseMs: (path: Path) => number;
  /** A path sends nothing new while this many of its requests are open. */
  readonly openMax: number;
  readonly keyOf: (path: Path, n: number) => string;
  /** The secret that signs the next webhook. */
  readonly secret: () => string;
  /** An operator resolves payments without a result, so the guard's `answer-not-kept` is an acknowledgement. */
  readonly isReconciled: boolean;
}

type Receivers = Pick<Deployment, "sidecars" | "workers">;

const DEFAULTS: SenderOptions = {
  pauseMs: () => 330,
  openMax: 20,
  keyOf: (path, n) => `${path}-${n}`,
  secret: () => SENDER_SECRETS.stripe,
  isReconciled: false,
};
const DUPLICATE_SHARE = 0.3;
/** Half of the duplicates are concurrent, and the others follow within this time. */
const DUPLICATE_DELAY_MS_MAX = 20_000;
const TIMEOUT_MS = 20_000;
const RETRY_MS = 500;
/** A first attempt that takes longer was delayed by a fault. */
const SLOW_MS = 2000;
/** How long the senders keep retrying after the last fault. */
const DRAIN_MS = 120_000;

export class Traffic {
  readonly requests: Request[] = [];
  /** Responses that no fault explains. */
  readonly violations: string[] = [];
  /** Each response that made a sender retry. */
  readonly failures: string[] = [];
  /** The number of first attempts that failed or were slow, and when the last one ended. */
  disturbed = 0;
  disturbedAt = 0;
  readonly #deployment: Receivers;
  readonly #options: SenderOptions;
  readonly #senders: Promise<unknown>;
  readonly #inFlight = new Map<Member, number>();
  #isStopping = false;
  #giveUpAt = Number.POSITIVE_INFINITY;

  constructor(deployment: Receivers, seed: number, options = DEFAULTS) {
    this.#options = options;
    this.#deployment = deployment;
    this.#senders = Promise.all(PATHS.map((path, n) => this.#run(path, seeded(seed + n + 1))));
  }

  isBusy(member: Member): boolean {
    return (this.#inFlight.get(member) ?? 0) > 0;
  }

  /** Starts no more requests, and waits for the open ones. */
  async stop(drainMs = DRAIN_MS): Promise<void> {
    this.#isStopping = true;
    this.#giveUpAt = Date.now() + drainMs;
    await this.#senders;
  }

  /** Sends each executed guarded request again. Only its record stops it, so a lost record shows as a second row. */
  async repeatGuarded(executed: ReadonlySet<string>): Promise<void> {
    await this.repeat(this.requests.filter(({ path, key }) => path === "guard" && executed.has(key)));
  }

  /** Sends each request again, until it gets a final response. */
  async repeat(requests: readonly Request[]): Promise<void> {
    if (this.#isStopping) this.#giveUpAt = Date.now() + DRAIN_MS;
    const left = requests.values();
    const repeats = this.#deployment.sidecars.map(async (_, instance) => {
      for (const request of left) await this.#send(request, instance);
    });
    await Promise.all(repeats);
  }

  async #run(path: Path, random: () => number): Promise<void> {
    const sends: Promise<void>[] = [];
    let open = 0;
    const send = async (request: Request, instance: number) => {
      open++;
      await this.#send(request, instance);
      open--;
    };
    for (let n = 0; !this.#isStopping; await sleep(2 * random() * this.#options.pauseMs(path))) {
      if (open >= this.#options.openMax) continue;
      const key = this.#options.keyOf(path, n++);
      const request: Request = { path, key, sentAt: Date.now(), receipts: [], failures: 0, isUnknown: false };
      const instance = n;
      this.requests.push(request);
      sends.push(send(request, instance));
      if (random() >= DUPLICATE_SHARE) continue;
      const delayMs = Math.max(0, 2 * random() - 1) * DUPLICATE_DELAY_MS_MAX;
      sends.push(sleep(delayMs).then(() => send(request, instance + 1)));
    }
    await Promise.all(sends);
  }

  /** Each retry goes to the path's next instance. */
  async #send(request: Request, first: number): Promise<void> {
    const { sidecars, workers } = this.#deployment;
    const members = request.path === "guard" || request.path === "webhook" ? sidecars : workers[request.path];
    for (let n = first; ; n++) {
      const member = members[n % members.length] as Member; // an index of the list
      const sentAt = Date.now();
      this.#inFlight.set(member, (this.#inFlight.get(member) ?? 0) + 1);
      const response = await post(member, request, this.#options.secret()).catch(() => undefined);
      this.#inFlight.set(member, (this.#inFlight.get(member) ?? 0) - 1);
      const isFinal = response !== undefined && this.#record(request, response);
      if (n === first && (!isFinal || Date.now() - sentAt > SLOW_MS)) {
        this.disturbed++;
        this.disturbedAt = Date.now();
      }
      if (isFinal) return;
      request.failures++;
      if (response !== undefined) this.failures.push(`${request.key} got ${response.status} ${response.body}`);
      if (Date.now() > this.#giveUpAt) return void this.violations.push(`stuck: ${request.key}: ${response?.body}`);
      await sleep(RETRY_MS);
    }
  }

  /** Returns false if the sender should retry. */
  #record(request: Request, { status, body }: { status: number; body: string }): boolean {
    const row = /^\{"row":(\d+)\}/.exec(body)?.[1];
    if (status >= 500 || (status === 409 && body.includes("in-progress"))) return false;
    if (status === 200 && request.path === "webhook") request.receipts.push(undefined);
    else if (status === 200 && row !== undefined) request.receipts.push(Number(row));
    else if (status === 409 && body.includes("answer-not-kept") && this.#options.isReconciled) {
      request.receipts.push(undefined);
    } else if (status === 409 && body.includes("outcome-unknown")) request.isUnknown = true;
    else this.violations.push(`unexpected response: ${request.key} got ${status} ${body}`);
    if (request.receipts.length > 0) request.acknowledgedAt ??= Date.now();
    return true;
  }
}

async function post({ http }: Member, request: Request, secret: string) {
  const { url, ...message } = messageOf(request, secret);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(`http://${http.address}${url}`, { method: "POST", signal, ...message });
  return { status: response.status, body: await response.text() };
}

function messageOf({ path, key }: Request, secret: string) {
  const body = JSON.stringify({ id: key });
  if (path === "guard") return { url: "/payments", body, headers: { authorization: "shop", "idempotency-key": key } };
  if (path !== "webhook") return { url: `/payments/${key}` };
  const { headers } = sendAs("stripe", { body, at: Math.floor(Date.now() / 1000) }, secret);
  return { url: "/hooks/stripe", body, headers };
}
