import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { randomTextResult } from "../load/payloads.ts";

/** An expected request that has not arrived after this long is lost, ms. */
const LOST_AFTER_MS = 30_000;

/** The service behind the sidecar. It checks that each request arrives once, and remembers only those in flight. */
export class Upstream implements Disposable {
  readonly #server: Server = createServer((incoming, response) => this.#receive(incoming, response));
  /** By idempotency key or event id. */
  readonly #expected = new Map<string, (bytes: number) => void>();
  #repeated = 0;
  #lost = 0;

  static async start(): Promise<Upstream> {
    const upstream = new Upstream();
    upstream.#server.keepAliveTimeout = 0;
    await once(upstream.#server.listen(0, "127.0.0.1"), "listening");
    return upstream;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`; // it listens on a port
  }

  /** Requests that arrived although they were not, or no longer, expected. */
  get repeated(): number {
    return this.#repeated;
  }

  /** Requests that the sidecar acknowledged and did not deliver. */
  get lost(): number {
    return this.#lost;
  }

  /** Resolves with the size of the request's body, when `send` has succeeded and the request has arrived. */
  async expect(id: string, send: () => Promise<void>): Promise<number> {
    const { promise, resolve } = Promise.withResolvers<number | undefined>();
    this.#expected.set(id, resolve);
    const overdue = setTimeout(() => {
      this.#expected.delete(id);
      resolve(undefined);
    }, LOST_AFTER_MS).unref();
    await send(); // If it rejects, the request may still arrive once.
    const bytes = await promise;
    clearTimeout(overdue);
    if (bytes !== undefined) return bytes;
    this.#lost++;
    throw new Error(`a request was acknowledged, but not delivered within ${LOST_AFTER_MS / 1000} s`);
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }

  #receive(incoming: IncomingMessage, response: ServerResponse): void {
    const id = String(incoming.headers["x-github-delivery"] ?? incoming.headers["idempotency-key"]);
    let bytes = 0;
    incoming.on("data", (part: Buffer) => {
      bytes += part.length;
    });
    incoming.on("end", () => {
      this.#expected.get(id)?.(bytes);
      if (!this.#expected.delete(id)) this.#repeated++;
      response.end(randomTextResult());
    });
  }
}
