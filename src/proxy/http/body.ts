/** Bodies of guarded requests, which are read before anything is asked of the store or the service. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { freeIfUnshared } from "../../base/free-buffer.ts";
import { runEvery } from "../../base/wait.ts";
import { showSize } from "../../config/values.ts";
import type { Problem } from "./problem.ts";

/** How long a request that finds no memory should wait, ms: others are answered by then. */
const RETRY_AFTER_MS = 1000;

/** How long a body may stand still, ms: its caller is mostly gone, and others need the memory. */
const STILL_MS_MAX = 30_000;

/** Longest body that is collected in pieces although its length is known, bytes. */
const JOINED_BYTES_MAX = 1024 * 1024;

/** The memory that bodies take while their requests are worked on. */
export class BodyMemory {
  readonly max: number;
  #used = 0;

  /** @param max bytes */
  constructor(max: number) {
    this.max = max;
  }

  /** Takes so many bytes; false = there are not as many, and none are taken. */
  take(bytes: number): boolean {
    if (this.#used + bytes > this.max) return false;
    this.#used += bytes;
    return true;
  }

  /** Takes what is there already, though it may be too much: the next body then waits. */
  hold(bytes: number): void {
    this.#used += bytes;
  }

  free(bytes: number): void {
    this.#used -= bytes;
  }
}

interface BodyLimits {
  /** Longest body, bytes. */
  readonly max: number;
  readonly memory: BodyMemory;
  /** Called with each piece as it comes. It must not keep the piece. */
  readonly onPiece: (piece: Buffer) => void;
}

/**
 * Reads a body. Its memory is taken until the caller frees as many bytes. Undefined = the request broke off, and there
 * is nobody to answer.
 */
export async function readGuardedBody(
  request: IncomingMessage,
  response: ServerResponse,
  { max, memory, onPiece }: BodyLimits,
): Promise<Buffer | Problem | undefined> {
  if (request.destroyed) return undefined;
  if (!/^(chunked)?$/i.test(request.headers["transfer-encoding"]?.trim() ?? "")) return packed();
  const announced = Number(request.headers["content-length"] ?? 0);
  const limit = Math.min(max, memory.max);
  const setting = max <= memory.max ? "http.body_max" : "http.body_memory";
  if (announced > limit) return tooLong(limit, setting);
  if (!memory.take(announced)) return busy();
  // The one thing that a caller may expect: to be told that it may go on.
  if (request.headers.expect !== undefined && request.httpVersionMinor > 0) response.writeContinue();
  const pieces: Buffer[] = [];
  // Joining the pieces of a large body afterwards would need twice its size.
  const whole = announced > JOINED_BYTES_MAX ? Buffer.allocUnsafe(announced) : undefined;
  let [length, taken, lengthBefore] = [0, announced, -1];
  let stopLooking = () => {};
  const refused = await new Promise<Problem | "gone" | undefined>((resolve) => {
    request.on("data", (piece: Buffer) => {
      length += piece.length;
      if (length > limit) return resolve(tooLong(limit, setting));
      if (length > taken) {
        if (!memory.take(length - taken)) return resolve(busy());
        taken = length;
      }
      if (whole === undefined) pieces.push(piece);
      else piece.copy(whole, length - piece.length);
      onPiece(piece);
      if (whole !== undefined) freeIfUnshared(piece);
    });
    request.once("end", () => resolve(undefined));
    request.once("close", () => resolve("gone"));
    request.once("error", () => resolve("gone"));
    stopLooking = runEvery(STILL_MS_MAX, () => {
      if (length === lengthBefore) resolve(tooSlow());
      lengthBefore = length;
    });
  });
  stopLooking();
  if (refused === undefined && whole !== undefined) return whole.subarray(0, length);
  if (refused === undefined) return pieces.length === 1 && pieces[0] !== undefined ? pieces[0] : Buffer.concat(pieces);
  request.removeAllListeners("data");
  memory.free(taken);
  return refused === "gone" ? undefined : refused;
}

/**
 * Frees a large body at once, which makes it empty. Otherwise it survives until a full garbage collection, and several
 * such bodies add up.
 */
export function releaseBody(body: Buffer): void {
  if (body.length > JOINED_BYTES_MAX) freeIfUnshared(body);
}

function tooLong(max: number, setting: string): Problem {
  const detail = `The body exceeds ${showSize(max)}. Send less, or raise ${setting} in the settings file.`;
  return { name: "body_too_long", detail };
}

/** The service gets the body with a length, and would not be told that it has to be unpacked. */
function packed(): Problem {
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
