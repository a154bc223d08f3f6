/** An unreliable service that checks each delivery that it receives. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { verify } from "@octokit/webhooks-methods";
import { Webhook } from "standardwebhooks";
import { bodyOf, type DrillEvent, idIn } from "./plan.ts";

/** The share of requests that get a 500, and the share whose connection is closed without a response. */
const FAILED_SHARE = 0.05;
const DROPPED_SHARE = 0.02;
const OUTAGE_MS = 700;

/** The upstream shares its secret with the sender. Each rotation starts a new generation. */
export function secretOf(target: string, generation: number): string {
  return `whsec_${Buffer.from(`secret ${generation} of the inbox drill's ${target}`).toString("base64")}`;
}

export class Target {
  readonly name: string;
  /** Ids of the events that got a 200. */
  readonly delivered = new Set<number>();
  /** Broken guarantees. */
  readonly violations: string[] = [];
  /** `repeats` are requests for an event that got a 200 before. `misdirected` ones went to an old address. */
  readonly counts = { requests: 0, failures: 0, repeats: 0, misdirected: 0 };
  /** The generation of the only secret that the target knows. */
  secret = 0;
  address = "";
  /** Called before each response. */
  onRequest: () => void = () => {};
  onDelivered: (id: number) => void = () => {};

  readonly #events: readonly DrillEvent[];
  readonly #random: () => number;
  readonly #attempts = new Map<number, number>();
  /** The last sequence number of each stream that got a 200. */
  readonly #positions = new Map<number, number>();
  /** Only the last one accepts events. */
  readonly #servers: Server[] = [];
  #socket: string | undefined;
  #isFailing = false;

  constructor(name: string, events: readonly DrillEvent[], random: () => number) {
    this.name = name;
    this.#events = events;
    this.#random = random;
  }

  /** Listens on a Unix socket, or else on a new port. An earlier port returns 404 from now on. */
  async listen(socket?: string): Promise<void> {
    const server = createServer({ keepAliveTimeout: 0 }, async (request, response) => {
      const body = Buffer.concat(await request.toArray().catch(() => []));
      if (!request.complete) return;
      if (server === this.#servers.at(-1)) return this.#receive(request, body, response);
      this.counts.misdirected++;
      response.writeHead(404).end();
    });
    this.#socket = socket;
    this.#servers.push(server);
    await once(server.listen(socket === undefined ? { host: "127.0.0.1", port: 0 } : { path: socket }), "listening");
    this.address = socket === undefined ? `127.0.0.1:${(server.address() as AddressInfo).port}` : `unix:${socket}`;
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
    for (const server of this.#servers.splice(0)) {
      const closed = new Promise((resolve) => server.close(resolve));
      server.closeAllConnections();
      await closed;
    }
  }

  async #receive(request: IncomingMessage, body: Buffer, response: ServerResponse): Promise<void> {
    this.counts.requests++;
    const event = this.#events[idIn(body)];
    if (event === undefined || !bodyOf(event).equals(body)) {
      this.violations.push(`${this.name} received a body of ${body.length} bytes that was never sent`);
      response.writeHead(400).end();
      return;
    }
    if (!(await this.#isSigned(request, body))) {
      this.violations.push(`${this.name}: event ${event.id} is not signed with secret ${this.secret}`);
      response.writeHead(401).end();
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
    if (!this.delivered.has(event.id)) this.onDelivered(event.id);
    this.delivered.add(event.id);
    if (event.stream !== undefined) this.#positions.set(event.stream, event.sequence);
    response.end();
  }

  /** Asks the sender's library for the upstream, and that of Standard Webhooks for a target with a URL. */
  async #isSigned({ headers }: IncomingMessage, body: Buffer): Promise<boolean> {
    const secret = secretOf(this.name, this.secret);
    try {
      if (this.name === "upstream")
        return await verify(secret, body.toString(), String(headers["x-hub-signature-256"]));
      new Webhook(secret).verify(body, headers as Record<string, string>);
      return true;
    } catch {
      return false;
    }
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
