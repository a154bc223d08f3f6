/** Confines an exception to the request that caused it. Uncaught in a listener or timer, it would end the process. */
import type { EventEmitter } from "node:events";

/**
 * Wraps a listener or timer callback that writes to an HTTP message. If it throws, the exception is emitted as an
 * `error` event on `client`, the client's response or socket. The proxy then logs it and disconnects only that client.
 */
export function contain<Args extends unknown[]>(
  client: EventEmitter,
  listener: (...args: Args) => void,
): (...args: Args) => void {
  return (...args) => {
    try {
      listener(...args);
    } catch (error) {
      client.emit("error", error);
    }
  };
}
