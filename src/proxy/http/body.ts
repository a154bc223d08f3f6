/** Buffers the bodies of guarded requests and webhooks, before the store or the upstream is called. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { monotonicMs } from "../../base/clock.ts";
import { runAfter, runEvery } from "../../base/wait.ts";
import { showSize } from "../../config/values.ts";
import type { Problem } from "./problem.ts";

/** The retry delay if there is no memory for a body, ms. Other requests have usually finished by then. */
const RETRY_AFTER_MS = 1000;

/** An upload that makes no progress for this long is rejected, ms, because other requests need its memory. */
const STALL_MS_MAX = 30_000;

/**
 * A body with a `Content-Length` above this size is read directly into one buffer, bytes. Any other body is collected
 * in pieces, which are joined at the end.
 */
const JOINED_BYTES_MAX = 1024 * 1024;

/** Limits the total memory of the buffered bodies. */
export class BodyMemory {
  readonly max: number;
  #used = 0;
  /** The waiting requests in arrival order, each as a function that tries to take its bytes. */
  readonly #waiting = new Set<() => void>();

  /** @param max bytes */
  constructor(max: number) {
    this.max = max;
  }

  /** Reserves memory. Returns false, and reserves nothing, if not enough is free. */
  take(bytes: number): boolean {
    if (this.#used + bytes > this.max) return false;
    this.#used += bytes;
    return true;
  }

  /** Like {@link take}, but waits up to `ms` for other bodies to be freed. A smaller body may get its memory first. */
  async takeWithin(bytes: number, ms: number): Promise<boolean> {
    if (this.take(bytes)) return true;
    if (ms <= 0) return false;
    return new Promise((resolve) => {
      const end = (isTaken: boolean) => {
        this.#waiting.delete(retry);
        cancelTimeout();
        resolve(isTaken);
      };
      const retry = () => this.take(bytes) && end(true);
      const cancelTimeout = runAfter(ms, () => end(false));
      this.#waiting.add(retry);
    });
  }

  /** Counts a body that is already in memory, even beyond the limit. Later bodies then wait. */
  hold(bytes: number): void {
    this.#used += bytes;
  }

  free(bytes: number): void {
    this.#used -= bytes;
    for (const retry of this.#waiting) retry();
  }
}

interface BodyLimits {
  /** Maximum size of the body, bytes. */
  readonly max: number;
  readonly memory: BodyMemory;
  /** Until when the body may wait for memory, on the monotonic clock. By default it does not wait. */
  readonly waitUntil?: number;
}

/**
 * Reads a body. Its memory stays reserved until the caller calls `memory.free(body.length)`. Returns undefined if the
 * client has disconnected.
 */
export async function readGuardedBody(
  request: IncomingMessage,
  response: ServerResponse,
  { max, memory, waitUntil = 0 }: BodyLimits,
): Promise<Buffer | Problem | undefined> {
  if (request.destroyed) return undefined;
  if (!/^(chunked)?$/i.test(request.headers["transfer-encoding"]?.trim() ?? "")) return unsupportedCoding();
  const announced = Number(request.headers["content-length"] ?? 0);
  const limit = Math.min(max, memory.max);
  const setting = max <= memory.max ? "http.body_max" : "http.body_memory";
  if (announced > limit) return tooLong(limit, setting);
  const waitFor = (bytes: number) => memory.takeWithin(bytes, waitUntil - monotonicMs());
  if (!memory.take(announced)) {
    if (!(await waitFor(announced))) return busy();
    if (request.destroyed) {
      memory.free(announced);
      return busy();
    }
  }
  // Node has already rejected every `Expect` value other than `100-continue`.
  if (request.headers.expect !== undefined && request.httpVersionMinor > 0) response.writeContinue();
  const pieces: Buffer[] = [];
  // Joining the pieces of a large body afterwards would need twice its size.
  const whole = announced > JOINED_BYTES_MAX ? Buffer.allocUnsafe(announced) : undefined;
  let length = 0;
  let taken = announced;
  let lengthBefore = -1;
  let growing: Promise<boolean> | undefined;
  /** A chunked body takes its memory piece by piece, and is paused while it waits. */
  const grow = async (): Promise<boolean> => {
    request.pause();
    const bytes = length - taken;
    if (!(await waitFor(bytes))) return false;
    taken += bytes;
    growing = undefined;
    request.resume();
    return true;
  };
  const { promise: outcome, resolve } = Promise.withResolvers<Problem | "gone" | undefined>();
  const onData = (piece: Buffer) => {
    length += piece.length;
    if (length > limit) return resolve(tooLong(limit, setting));
    if (length > taken) {
      if (memory.take(length - taken)) taken = length;
      else {
        growing = grow();
        void growing.then((hasGrown) => hasGrown || resolve(busy()));
      }
    }
    if (whole === undefined) pieces.push(piece);
    else piece.copy(whole, length - piece.length);
  };
  const onEnd = () => resolve(undefined);
  const onClose = () => resolve("gone");
  request.on("data", onData).on("end", onEnd).on("close", onClose);
  const stopStallCheck = runEvery(STALL_MS_MAX, () => {
    if (length === lengthBefore && growing === undefined) resolve(tooSlow());
    lengthBefore = length;
  });
  let failure = await outcome;
  stopStallCheck();
  // Remove the listeners, which refer to the body. After a long wait, V8 has moved the request to its old generation,
  // where it would keep them in memory until a full garbage collection.
  request.off("end", onEnd).off("close", onClose).removeAllListeners("data");
  if (growing !== undefined && (!(await growing) || failure === "gone")) failure = busy();
  if (failure === undefined && whole !== undefined) return whole.subarray(0, length);
  if (failure === undefined) return pieces.length === 1 && pieces[0] !== undefined ? pieces[0] : Buffer.concat(pieces);
  memory.free(taken);
  return failure === "gone" ? undefined : failure;
}

function tooLong(max: number, setting: string): Problem {
  const detail = `The body exceeds ${showSize(max)}. Send less, or raise ${setting} in the settings file.`;
  return { name: "body_too_long", detail };
}

/**
 * The error for a transfer coding other than `chunked`. The body is forwarded with a `Content-Length` instead, so the
 * upstream would not know that it has to decode it.
 */
function unsupportedCoding(): Problem {
  return {
    name: "bad_request",
    detail: "Transfer-Encoding must be chunked. Use Content-Encoding for compression.",
  };
}

function tooSlow(): Problem {
  return { name: "request_timeout", detail: "Timed out waiting for the request body. Retry the request." };
}

function busy(): Problem {
  const detail = "Other requests are using all the memory for bodies (http.body_memory). Retry the request.";
  return { name: "busy", detail, retryAfterMs: RETRY_AFTER_MS };
}
