/** An HTTP proxy behind a dependency's TCP relay, which can respond with an error in the dependency's place. */
import { once } from "node:events";
import { createServer, request as httpRequest, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import type { Endpoint } from "./plan.ts";

export interface ErrorReply {
  readonly status: number;
  /** The dependency gets the request, and its own response is dropped. */
  readonly isForwarded: boolean;
}

export interface HttpCall {
  readonly method: string | undefined;
  readonly url: string | undefined;
  readonly body: Buffer;
}

/** Stripe's SDK takes a body without `error` for a success, whatever its status. */
const ERROR_BODY = JSON.stringify({ error: { message: "onceward drill injected this error" } });
const HOP_HEADER = /^(connection|keep-alive|upgrade|http2-settings|expect)$/i;

export class HttpRelay {
  /** Chooses the error for a request. Without one, the request and its response are forwarded. */
  errorFor: ((call: HttpCall) => ErrorReply | undefined) | undefined;
  readonly #dependency: Endpoint;
  // An idle connection stays open, because closing it could race with a request and add a second fault.
  readonly #server = createServer({ keepAliveTimeout: 0, requireHostHeader: false }, (request, response) => {
    this.#serve(request, response).catch(() => response.destroy());
  });

  constructor(dependency: Endpoint) {
    this.#dependency = dependency;
  }

  async listen(): Promise<Endpoint> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    // A server that listens on TCP has such an address.
    return { host: "127.0.0.1", port: (this.#server.address() as AddressInfo).port };
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, url } = request;
    const body = await buffer(request);
    const error = this.errorFor?.({ method, url, body });
    const forward = () =>
      new Promise<IncomingMessage>((resolve, reject) => {
        const { host, port } = this.#dependency;
        const sent = httpRequest({ host, port, method, path: url, headers: endToEnd(request), agent: false }, resolve);
        response.on("close", () => sent.destroy());
        sent.on("error", reject).end(body);
      });
    if (error === undefined) {
      const reply = await forward();
      return pipeline(reply, response.writeHead(reply.statusCode ?? 502, endToEnd(reply)));
    }
    if (error.isForwarded) await buffer(await forward());
    response.writeHead(error.status, { "Content-Type": "application/json", "Content-Length": ERROR_BODY.length });
    response.end(ERROR_BODY);
  }
}

function endToEnd({ rawHeaders }: IncomingMessage): string[] {
  return rawHeaders.filter((_, index) => !HOP_HEADER.test(rawHeaders[index - (index % 2)] ?? ""));
}
