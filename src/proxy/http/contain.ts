/** Confines an exception to the request that caused it. Uncaught in a listener or timer, it would end the process. */
import type { EventEmitter } from "node:events";

/**
 * Wraps a listener or timer that writes a message. An exception becomes an `error` event of the client's response or
 * connection, which the proxy's listener logs before it disconnects that client.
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
