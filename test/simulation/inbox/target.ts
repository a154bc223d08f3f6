/** An unreliable service that checks each delivery that it receives. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { bodyOf, type DrillEvent, idIn } from "./plan.ts";

/** The share of requests that get a 500, and the share whose connection is closed without a response. */
const FAILED_SHARE = 0.05;
const DROPPED_SHARE = 0.02;
const OUTAGE_MS = 700;

export class Target {
  readonly name: string;
  /** Ids of the events that got a 200. */
  readonly delivered = new Set<number>();
  /** Broken guarantees. */
  readonly violations: string[] = [];
  /** `repeats` are requests for an event that got a 200 before. */
  readonly counts = { requests: 0, failures: 0, repeats: 0 };
  /** Called before each response. */
  onRequest: () => void = () => {};

  readonly #events: readonly DrillEvent[];
  readonly #random: () => number;
  readonly #attempts = new Map<number, number>();
  /** The last sequence number of each stream that got a 200. */
  readonly #positions = new Map<number, number>();
  readonly #server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk) => chunks.push(chunk));
    request.on("end", () => this.#receive(request, Buffer.concat(chunks), response));
  });
  #socket: string | undefined;
  #isFailing = false;

  constructor(name: string, events: readonly DrillEvent[], random: () => number) {
    this.name = name;
    this.#events = events;
    this.#random = random;
  }

  /** Listens on a Unix socket, or else on loopback, and returns the address. */
  async listen(socket?: string): Promise<string> {
    this.#socket = socket;
    await once(
      this.#server.listen(socket === undefined ? { host: "127.0.0.1", port: 0 } : { path: socket }),
      "listening",
    );
    return socket === undefined ? `127.0.0.1:${(this.#server.address() as AddressInfo).port}` : `unix:${socket}`;
  }

  /** Refuses connections for a while. On TCP it responds with 503 instead, as another process could take the port. */
  async outage(): Promise<void> {
    this.#isFailing = true;
    if (this.#socket !== undefined) await this.close();
    await sleep(OUTAGE_MS);
    if (this.#socket !== undefined) await this.listen(this.#socket);
    this.#isFailing = false;
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await closed;
  }

  #receive(request: IncomingMessage, body: Buffer, response: ServerResponse): void {
    this.counts.requests++;
    const event = this.#events[idIn(body)];
    if (event === undefined || !bodyOf(event).equals(body)) {
      this.violations.push(`${this.name} received a body of ${body.length} bytes that was never sent`);
      response.writeHead(400).end();
      return;
    }
    this.#check(event, Number(request.headers["onceward-attempt"]));
    this.onRequest();
    const draw = this.#random();
    if (this.#isFailing || draw < FAILED_SHARE + DROPPED_SHARE) {
      this.counts.failures++;
      if (draw < DROPPED_SHARE) response.destroy();
      else response.writeHead(this.#isFailing ? 503 : 500).end();
      return;
    }
    this.delivered.add(event.id);
    if (event.stream !== undefined) this.#positions.set(event.stream, event.sequence);
    response.end();
  }

  #check({ id, stream, sequence }: DrillEvent, attempt: number): void {
    const earlier = this.#attempts.get(id) ?? 0;
    if (!(attempt > earlier)) this.violations.push(`${this.name}: event ${id} has attempt ${attempt} after ${earlier}`);
    this.#attempts.set(id, attempt);
    if (this.delivered.has(id)) this.counts.repeats++;
    if (stream === undefined) return;
    const position = this.#positions.get(stream) ?? 0;
    // The last event is repeated if its sidecar was killed before it recorded the response.
    if (sequence === position + 1 || sequence === position) return;
    this.violations.push(`${this.name}: event ${id} has sequence ${sequence}, but its stream is at ${position}`);
  }
}
