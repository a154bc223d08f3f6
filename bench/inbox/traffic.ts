/** Both ends of the benchmark: senders of signed GitHub webhooks, and the target that has to receive each of them. */
import { createHmac, randomUUID } from "node:crypto";
import { once } from "node:events";
import { Agent, createServer, type IncomingMessage, request, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { repeat } from "../load/loops.ts";

export const SECRET = "a secret only for the benchmark";
/** The run fails if no event arrives for this long, ms. */
const STALL_MS = 60_000;
const LOOK_EVERY_MS = 20;

export interface Sending {
  /** Host and port. */
  readonly address: string;
  readonly path: string;
  readonly events: number;
  readonly bytes: number;
  readonly senders: number;
}

export class Traffic implements Disposable {
  readonly #target: Server = createServer((incoming, response) => this.#receive(incoming, response));
  /** The size of each event that was sent and not delivered yet, by id. */
  readonly #pending = new Map<string, number>();
  /** Responses that are held back, so that a backlog builds up; undefined while the target responds. */
  #held: ServerResponse[] | undefined;
  readonly #signal: AbortSignal;

  private constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  static async start(signal: AbortSignal): Promise<Traffic> {
    const traffic = new Traffic(signal);
    traffic.#target.keepAliveTimeout = 0;
    await once(traffic.#target.listen(0, "127.0.0.1"), "listening");
    return traffic;
  }

  get targetPort(): number {
    return (this.#target.address() as AddressInfo).port; // it listens on a port
  }

  get pending(): number {
    return this.#pending.size;
  }

  /** Resolves when every event is acknowledged. Rejects on any other response. */
  async send({ address, path, events, bytes, senders }: Sending): Promise<void> {
    const agent = new Agent({ keepAlive: true });
    const body = jsonOf(bytes);
    await repeat(events, senders, async () => {
      this.#signal.throwIfAborted();
      const event = { id: randomUUID(), body };
      this.#pending.set(event.id, sizeOf(event));
      await postEvent(`http://${address}${path}`, event, agent);
    }).finally(() => agent.destroy());
  }

  /** From now on, requests to /hooks get no response. */
  hold(): void {
    this.#held = [];
  }

  release(): void {
    for (const response of this.#held ?? []) response.end();
    this.#held = undefined;
  }

  /** Resolves when at most `left` events have not arrived whole. */
  async delivered(left = 0): Promise<void> {
    let [pending, changedAt] = [this.pending, performance.now()];
    while (this.pending > left) {
      if (this.pending !== pending) [pending, changedAt] = [this.pending, performance.now()];
      if (performance.now() - changedAt > STALL_MS) throw new Error(`${pending - left} events were not delivered`);
      await pause(LOOK_EVERY_MS, undefined, { signal: this.#signal });
    }
  }

  [Symbol.dispose](): void {
    this.#target.close().closeAllConnections();
  }

  #receive(incoming: IncomingMessage, response: ServerResponse): void {
    const id = String(incoming.headers["x-github-delivery"]);
    let bytes = 0;
    incoming.on("data", (part: Buffer) => {
      bytes += part.length;
    });
    incoming.on("end", () => {
      if (this.#pending.get(id) === bytes) this.#pending.delete(id);
      if (this.#held !== undefined && incoming.url === "/hooks") this.#held.push(response);
      else response.end();
    });
  }
}

export interface WebhookEvent {
  readonly id: string;
  /** From {@link jsonOf}. */
  readonly body: Buffer;
}

const startOf = (id: string): string => `{"id":"${id}",`;

/** Bytes of the event's payload. */
export function sizeOf({ id, body }: WebhookEvent): number {
  return startOf(id).length + body.length;
}

/** Signs and sends an event. Rejects unless it is acknowledged. */
export async function postEvent(url: string, event: WebhookEvent, agent: Agent): Promise<void> {
  const { id, body } = event;
  const signature = createHmac("sha256", SECRET).update(startOf(id)).update(body).digest("hex");
  const headers = {
    "content-type": "application/json",
    "content-length": sizeOf(event),
    "x-github-event": "push",
    "x-github-delivery": id,
    "x-hub-signature-256": `sha256=${signature}`,
  };
  const outgoing = request(url, { method: "POST", headers, agent });
  outgoing.write(startOf(id));
  const [response] = (await once(outgoing.end(body), "response")) as [IncomingMessage]; // the event's argument
  const text = Buffer.concat(await response.toArray());
  if (response.statusCode !== 200) throw new Error(`an event got status ${response.statusCode}: ${text}`);
}

/** The rest of a JSON object of about this size, with short fields like a real payload. */
export function jsonOf(bytes: number): Buffer {
  const item = '{"name":"example","url":"https://git.example/repos/example/commits","size":1234},';
  return Buffer.from(`"items":[${item.repeat(Math.round((bytes - 60) / item.length))}null]}`);
}
