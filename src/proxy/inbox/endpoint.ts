/**
 * Sends deliveries to one target. Unlike the proxy's `send`, it speaks TLS and discards response bodies, which would
 * almost double the cost of a delivery.
 */
import { type ClientRequest, Agent as HttpAgent, type IncomingMessage, request } from "node:http";
import { Agent as HttpsAgent, type RequestOptions } from "node:https";
import { freeIfUnshared } from "../../base/free-buffer.ts";
import { runAfter } from "../../base/wait.ts";
import type { TargetSettings } from "../../config/inbox.ts";
import { showDuration } from "../../config/values.ts";
import { AGENT_OPTIONS, type ServiceRequest, upstreamTarget } from "../http/upstream.ts";
import { wasTaken } from "../webhooks/deliver.ts";

export type TargetResponse =
  | { readonly kind: "status"; readonly status: number; readonly retryAfter: string | undefined }
  /** `unreachable`: nothing was sent. `no_response`: the target may have the event. */
  | { readonly kind: "unreachable" | "no_response"; readonly reason: string }
  /** The sidecar ended the request, so this says nothing about the target's health. */
  | { readonly kind: "aborted"; readonly reason: string };

/** The headers must include `Host` and `Content-Length`. */
interface OutgoingRequest extends ServiceRequest {
  /** The parts of an iterable are freed once they are written. */
  readonly body: Buffer | AsyncIterable<Buffer>;
}

export class Endpoint {
  /** The value of the `Host` header. */
  readonly host: string;
  /** The path and query of the target's URL; undefined for `upstream`. */
  readonly path: string | undefined;
  readonly #agent: HttpAgent;
  readonly #options: RequestOptions;
  readonly #timeoutMs: number;
  readonly #connectEvent: "connect" | "secureConnect";

  /** @param upstream the address of the service behind the proxy */
  constructor(target: TargetSettings, upstream: string) {
    const url = target.url === "" ? undefined : new URL(target.url);
    const isTls = url?.protocol === "https:";
    const { host, options } = upstreamTarget(url ? `${url.hostname}:${url.port || (isTls ? 443 : 80)}` : upstream);
    this.host = url?.host ?? host;
    this.path = url && url.pathname + url.search;
    this.#agent = isTls ? new HttpsAgent({ ...AGENT_OPTIONS, ca: target.certificates }) : new HttpAgent(AGENT_OPTIONS);
    this.#options = { ...options, agent: this.#agent, protocol: isTls ? "https:" : "http:" };
    this.#timeoutMs = target.timeout;
    this.#connectEvent = isTls ? "secureConnect" : "connect";
  }

  /**
   * Never rejects, and does not follow redirects. A status counts even if its response is truncated.
   * @param onStart receives a function that aborts the request
   */
  send(
    { method, path, headers, body }: OutgoingRequest,
    onStart: (abort: (reason: string) => void) => void,
  ): Promise<TargetResponse> {
    let outgoing: ClientRequest;
    try {
      outgoing = request({ ...this.#options, method, path, headers });
    } catch (error) {
      // Node's parser accepts a few requests that its client rejects.
      return Promise.resolve({ kind: "aborted", reason: `the stored request cannot be sent: ${causeOf(error)}` });
    }
    return new Promise((resolve) => {
      let isConnected = false;
      let result: TargetResponse | undefined;
      const end = (reason: string, kind: "aborted" | "no_response" = "no_response") => {
        // An early 2xx does not count if the sidecar then withholds the rest of the body.
        const isCutShort = kind === "aborted" && !outgoing.writableFinished;
        if (isCutShort && result?.kind === "status" && wasTaken(result)) result = undefined;
        result ??= { kind: isConnected ? kind : "unreachable", reason };
        outgoing.destroy();
      };
      const cancelTimeout = runAfter(this.#timeoutMs, () => end(`timed out after ${showDuration(this.#timeoutMs)}`));
      outgoing.on("socket", (socket) => {
        isConnected = outgoing.reusedSocket;
        if (!isConnected) socket.once(this.#connectEvent, () => (isConnected = true));
      });
      outgoing.on("response", (incoming: IncomingMessage) => {
        const status = incoming.statusCode ?? 0;
        result ??= { kind: "status", status, retryAfter: incoming.headers["retry-after"] };
        // A target that rejects a request early may never read the rest. One that accepts it early still needs it.
        if (outgoing.writableFinished || wasTaken({ status })) incoming.resume();
        else outgoing.destroy();
      });
      outgoing.on("error", (error) => end(causeOf(error)));
      outgoing.on("close", () => {
        cancelTimeout();
        resolve(result ?? { kind: "no_response", reason: "the connection was closed" });
      });
      onStart((reason) => end(reason, "aborted"));
      if (Buffer.isBuffer(body)) outgoing.end(body);
      else writeAll(outgoing, body).catch((error: unknown) => end(causeOf(error), "aborted"));
    });
  }

  close(): void {
    this.#agent.destroy();
  }
}

/**
 * Rejects only if the body cannot be read. It waits for each write, because a pipeline would stall after an early
 * response: Node then stops emitting `drain`.
 */
async function writeAll(outgoing: ClientRequest, body: AsyncIterable<Buffer>): Promise<void> {
  for await (const part of body) {
    if (outgoing.destroyed) return;
    await new Promise((resolve) => outgoing.write(part, resolve));
    if (!outgoing.destroyed) freeIfUnshared(part);
  }
  outgoing.end();
}

/** Connecting to a name with several addresses fails with an error that has only a code. */
function causeOf(error: unknown): string {
  const { message, code } = error as NodeJS.ErrnoException;
  return message || code || "unknown error";
}
