/** Bounds the time and memory spent on request bodies, which are read in full before the handler runs. */
import { shared } from "../shared.ts";
import { BadRequest } from "./request.ts";

export interface BodyLimits {
  /**
   * The memory limit for all buffered request bodies of the process, in bytes. Above it, requests get 503. Default: 32
   * MiB. The minimum is 10 MiB.
   */
  readonly bodyMemoryBytes?: number | undefined;
  /** How long to wait for the next part of a request body before responding with 408, in ms. Default: 30 s. */
  readonly bodyTimeoutMs?: number | undefined;
}

/** The maximum size of a guarded request body, which is read in full before the handler runs. */
const BODY_BYTES_MAX = 10 * 1024 * 1024;
/** The same defaults as the sidecar's HTTP guard. */
const MEMORY_BYTES = 32 * 1024 * 1024;
const TIMEOUT_MS = 30_000;

const memory = shared("bodyMemory", () => ({ usedBytes: 0 }));

/** Collects one body. Its bytes count against the memory limit until `release`. */
export class BodyBuffer {
  readonly timeoutMs: number;
  readonly #memoryBytes: number;
  readonly #chunks: Uint8Array[] = [];
  #length = 0;

  constructor({ bodyMemoryBytes = MEMORY_BYTES, bodyTimeoutMs = TIMEOUT_MS }: BodyLimits) {
    this.timeoutMs = bodyTimeoutMs;
    this.#memoryBytes = Math.max(bodyMemoryBytes, BODY_BYTES_MAX);
  }

  /** @throws {BadRequest} if the chunk exceeds a limit. */
  add(chunk: Uint8Array): void {
    if (this.#length + chunk.length > BODY_BYTES_MAX) {
      throw new BadRequest(413, `The request body exceeds the limit of ${BODY_BYTES_MAX} bytes.`);
    }
    if (memory.usedBytes + chunk.length > this.#memoryBytes) {
      throw new BadRequest(503, "Too many request bodies are buffered. Retry the request.", { "retry-after": "1" });
    }
    memory.usedBytes += chunk.length;
    this.#length += chunk.length;
    this.#chunks.push(chunk);
  }

  take(): Buffer {
    return Buffer.concat(this.#chunks.splice(0));
  }

  /** Safe to call twice. */
  release(): void {
    memory.usedBytes -= this.#length;
    this.#length = 0;
    this.#chunks.length = 0;
  }
}

export function bodyTimedOut(): BadRequest {
  return new BadRequest(408, "Timed out waiting for the request body.", { connection: "close" });
}

export function bodyIncomplete(): BadRequest {
  return new BadRequest(400, "The request body is incomplete.");
}
