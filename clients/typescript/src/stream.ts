/** The gRPC stream that carries batches. A message on it costs a third as much as a separate gRPC call. */
import { type InterceptingListener, Metadata, type StatusObject, status } from "@grpc/grpc-js";
import type { CallChannel } from "./call-channel.ts";
import { errorOfCall } from "./details.ts";
import { ProtobufReader } from "./gen/protobuf-reader.ts";
import { isRefusedByProxy } from "./retry.ts";
import { sessionRequest } from "./session-messages.ts";
import type { Done, Sent } from "./unary.ts";

const SESSION_PATH = "/onceward.v1.IdempotencyService/Session";

/** The field numbers of the batches in `SessionRequest`. */
export const SESSION = { beginBatch: 9, completeBatch: 10 } as const;

/**
 * How often a stream is checked, ms. An open stream keeps the process alive, so it is closed if unused between checks.
 */
const CHECK_INTERVAL_MS = 500;
/** After this many checks without a response, the stream is cancelled, even if its connection is still alive. */
const SILENT_CHECKS_MAX = 20;
/**
 * The maximum age of a stream, ms. After it, the next message opens a new stream. This lets a proxy rebalance the load,
 * because a proxy can distribute streams over sidecars, but not the messages of one stream.
 */
const AGE_MS_MAX = 30_000;

/** These statuses show that a stream was never opened. After any other status, its messages may have been executed. */
const REFUSALS: ReadonlySet<status> = new Set([status.UNIMPLEMENTED, status.UNAUTHENTICATED, status.PERMISSION_DENIED]);

interface StreamMessage {
  readonly member: number;
  readonly message: Buffer;
  /** ms since 1970. */
  readonly deadline: number;
}

/** Opens a gRPC stream for the first message, and a new stream for the next message after that stream has ended. */
export class Stream {
  readonly #channel: CallChannel;
  /** One `Session` per gRPC stream. New messages go to the last session, and earlier sessions await responses. */
  #sessions: readonly Session[] = [];

  constructor(channel: CallChannel) {
    this.#channel = channel;
  }

  /** `done` receives an encoded `SessionResponse`, or the status of the failure. */
  send(message: StreamMessage, done: Done): Sent {
    let session = this.#sessions.at(-1);
    if (session === undefined || !this.#isGood(session)) {
      session = new Session(this.#channel);
      this.#sessions = [...this.#sessions.filter(({ ended }) => !ended), session];
    }
    return session.send(message, done);
  }

  /**
   * Whether the stream can accept another message. Once the stream is open, its channel must still be ready, because a
   * sidecar announces its shutdown on the connection and then stops reading its streams.
   */
  #isGood({ opened, ended, since }: Session): boolean {
    if (performance.now() - since > AGE_MS_MAX) return false;
    return !ended && (!opened || this.#channel.isReady);
  }

  close(): void {
    for (const session of this.#sessions) session.end();
  }
}

/** A request that has no response yet. */
interface OpenRequest {
  /** The index in the list of open requests. The correlation id is this index plus 1. */
  readonly at: number;
  /** The callback for the response. Undefined once the request has ended, timed out or been cancelled. */
  done: Done | undefined;
  /** Undefined once the request has been sent, has timed out or has been cancelled. */
  message: Buffer | undefined;
  readonly timer: NodeJS.Timeout;
}

class Session implements InterceptingListener {
  readonly #call: ReturnType<CallChannel["start"]>;
  readonly #open: (OpenRequest | undefined)[] = [];
  readonly #free: number[] = [];
  readonly #unsent: OpenRequest[] = [];
  readonly #checkTimer: NodeJS.Timeout;
  #waiting = 0;
  #writing = false;
  #used = true;
  #silentChecks = 0;
  readonly since = performance.now();
  /** The sidecar has sent its response headers. */
  opened = false;
  /** Nothing more can be sent. */
  ended = false;

  constructor(channel: CallChannel) {
    this.#call = channel.start({ path: SESSION_PATH, deadline: Number.POSITIVE_INFINITY }, this);
    this.#call.startRead();
    this.#checkTimer = setInterval(() => this.#check(), CHECK_INTERVAL_MS).unref();
  }

  send({ member, message, deadline }: StreamMessage, done: Done): Sent {
    const at = this.#free.pop() ?? this.#open.length;
    const timer = setTimeout(() => this.#leave(request)?.(TOO_LATE), Math.max(0, deadline - Date.now()));
    const request: OpenRequest = { at, done, message: sessionRequest(at + 1, member, message), timer };
    this.#open[at] = request;
    this.#waiting++;
    this.#used = true;
    this.#unsent.push(request);
    if (!this.#writing) this.#write();
    return { cancel: () => this.#leave(request)?.(GIVEN_UP) };
  }

  end(): void {
    this.ended = true;
    // Deferred, because cancelling while Node reports the reset of another HTTP/2 stream can crash the process. See
    // unary.ts.
    setImmediate(() => this.#call.cancelWithStatus(status.CANCELLED, "the session was cancelled"));
  }

  /** Writes one message at a time, because grpc-js buffers only the last message until it is connected. */
  readonly #write = () => {
    let next = this.#unsent.shift();
    for (; next !== undefined && next.message === undefined; next = this.#unsent.shift()) this.#clear(next);
    this.#writing = next !== undefined;
    if (next?.message === undefined) return;
    this.#call.sendMessageWithContext({ callback: this.#write }, next.message);
    next.message = undefined;
  };

  onReceiveMetadata(): void {
    this.opened = true;
  }

  onReceiveMessage(message: Buffer): void {
    this.#call.startRead();
    this.#silentChecks = 0;
    const request = this.#open[correlationIdOf(message) - 1];
    if (request === undefined) {
      this.end(); // the response matches no request, so other responses cannot be trusted either
      return;
    }
    this.#clear(request);
    this.#leave(request)?.(message);
  }

  onReceiveStatus(ended: StatusObject): void {
    this.ended = true;
    clearInterval(this.#checkTimer);
    this.#unsent.length = 0;
    const refused = !this.opened && (REFUSALS.has(ended.code) || isRefusedByProxy(errorOfCall(ended)));
    const reason = refused ? ended : { ...ended, code: status.UNAVAILABLE };
    for (const request of this.#open) if (request !== undefined) this.#leave(request)?.(reason);
  }

  /** Frees the request's correlation id. */
  #clear({ at }: OpenRequest): void {
    this.#open[at] = undefined;
    this.#free.push(at);
  }

  /** Stops waiting for the request, and returns its callback. Undefined if the wait has already ended. */
  #leave(request: OpenRequest): Done | undefined {
    const { done, timer } = request;
    if (done === undefined) return undefined;
    request.done = undefined;
    request.message = undefined;
    clearTimeout(timer);
    this.#waiting--;
    return done;
  }

  #check(): void {
    if (++this.#silentChecks > SILENT_CHECKS_MAX) this.end();
    else if (!this.#used && this.#waiting === 0 && !this.ended) {
      this.ended = true;
      this.#call.halfClose();
    }
    this.#used = false;
  }
}

const TOO_LATE = statusOf(status.DEADLINE_EXCEEDED, "the call timed out");
const GIVEN_UP = statusOf(status.CANCELLED, "the call was cancelled");

function statusOf(code: status, details: string): StatusObject {
  return { code, details, metadata: new Metadata() };
}

/** Returns 0, which no request uses, if the message has no correlation id or cannot be decoded. */
function correlationIdOf(message: Buffer): number {
  try {
    const reader = new ProtobufReader(message);
    while (reader.next()) {
      if (reader.field === 1) return reader.number();
      reader.skip();
    }
  } catch {}
  return 0;
}
