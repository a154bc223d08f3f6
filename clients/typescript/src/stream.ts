/** The stream on which batches travel: a message on it takes a third of what a gRPC call of its own does. */
import { type InterceptingListener, Metadata, type StatusObject, status } from "@grpc/grpc-js";
import type { CallChannel } from "./call-channel.ts";
import { errorOfCall } from "./details.ts";
import { ProtobufReader } from "./gen/protobuf-reader.ts";
import { isRefusedByProxy } from "./retry.ts";
import { sessionRequest } from "./session-messages.ts";
import type { Done, Sent } from "./unary.ts";

const SESSION_PATH = "/onceward.v1.IdempotencyService/Session";

/** Members of `SessionRequest` by their numbers in the contract. */
export const SESSION = { beginBatch: 9, completeBatch: 10 } as const;

/** An open stream keeps its process running: it is ended when nobody has used it between two looks, ms. */
const LOOK_MS = 500;
/** Looks without a word from the sidecar after which the stream is given up, though its connection may live. */
const SILENT_LOOKS_MAX = 20;
/** A proxy can only spread streams over sidecars, not what travels on one: the next message opens another, ms. */
const AGE_MS_MAX = 30_000;

/** What says that a stream was never opened. Whatever else ends it, its messages may have been carried out. */
const REFUSALS: ReadonlySet<status> = new Set([status.UNIMPLEMENTED, status.UNAUTHENTICATED, status.PERMISSION_DENIED]);

interface StreamMessage {
  readonly member: number;
  readonly message: Buffer;
  /** ms since 1970. */
  readonly deadline: number;
}

/** Opens the stream with the first message, and again with the next one after it has ended. */
export class Stream {
  readonly #channel: CallChannel;
  /** The last one takes what comes; those before it are still owed answers. */
  #sessions: readonly Session[] = [];

  constructor(channel: CallChannel) {
    this.#channel = channel;
  }

  /** What `done` is given is a `SessionResponse`, or why there is none. */
  send(message: StreamMessage, done: Done): Sent {
    let session = this.#sessions.at(-1);
    if (session === undefined || !this.#isGood(session)) {
      session = new Session(this.#channel);
      this.#sessions = [...this.#sessions.filter(({ ended }) => !ended), session];
    }
    return session.send(message, done);
  }

  /** A sidecar that stops says so to the connection, and reads no more of the streams on it. */
  #isGood({ opened, ended, since }: Session): boolean {
    if (performance.now() - since > AGE_MS_MAX) return false;
    return !ended && (!opened || this.#channel.isReady);
  }

  close(): void {
    for (const session of this.#sessions) session.end();
  }
}

/** A message without an answer. */
interface OpenRequest {
  /** Index in the list of open requests; its correlation id is one more. */
  readonly at: number;
  /** Who waits; undefined once nobody does. */
  done: Done | undefined;
  /** Undefined once it was sent, or nobody waits. */
  message: Buffer | undefined;
  readonly timer: NodeJS.Timeout;
}

class Session implements InterceptingListener {
  readonly #call: ReturnType<CallChannel["start"]>;
  readonly #open: (OpenRequest | undefined)[] = [];
  readonly #free: number[] = [];
  readonly #unsent: OpenRequest[] = [];
  readonly #looking: NodeJS.Timeout;
  #waiting = 0;
  #writing = false;
  #used = true;
  #silentLooks = 0;
  readonly since = performance.now();
  /** The sidecar has answered. */
  opened = false;
  /** Nothing more can be sent. */
  ended = false;

  constructor(channel: CallChannel) {
    this.#call = channel.start({ path: SESSION_PATH, deadline: Number.POSITIVE_INFINITY }, this);
    this.#call.startRead();
    this.#looking = setInterval(() => this.#look(), LOOK_MS).unref();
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
    // Deferred for the same reason as a cancellation in unary.ts.
    setImmediate(() => this.#call.cancelWithStatus(status.CANCELLED, "the session was cancelled"));
  }

  /** One after the other: until it is connected, grpc-js keeps the last message only. */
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
    this.#silentLooks = 0;
    const request = this.#open[correlationIdOf(message) - 1];
    if (request === undefined) {
      this.end(); // an answer to nothing that was asked: whose the others are is not sure either
      return;
    }
    this.#clear(request);
    this.#leave(request)?.(message);
  }

  onReceiveStatus(ended: StatusObject): void {
    this.ended = true;
    clearInterval(this.#looking);
    this.#unsent.length = 0;
    const refused = !this.opened && (REFUSALS.has(ended.code) || isRefusedByProxy(errorOfCall(ended)));
    const reason = refused ? ended : { ...ended, code: status.UNAVAILABLE };
    for (const request of this.#open) if (request !== undefined) this.#leave(request)?.(reason);
  }

  /** Its correlation id is free again. */
  #clear({ at }: OpenRequest): void {
    this.#open[at] = undefined;
    this.#free.push(at);
  }

  /** Nobody waits there any more; who did. */
  #leave(request: OpenRequest): Done | undefined {
    const { done, timer } = request;
    if (done === undefined) return undefined;
    request.done = undefined;
    request.message = undefined;
    clearTimeout(timer);
    this.#waiting--;
    return done;
  }

  #look(): void {
    if (++this.#silentLooks > SILENT_LOOKS_MAX) this.end();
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

/** 0 where there is none, or no message at all: nothing has that number. */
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
