/** Longest that a handler may go on after its caller has left, ms: some never end an answer that nobody takes. */
const LEFT_MS_MAX = 600_000;

/** The client stopped waiting for a handler that may still be running. */
export class StillRunning extends Error {}

/** Gives up a handler whose caller has left, after a while. By then nobody knows what it has done. */
export function giveUpLater(reject: (error: Error) => void): void {
  const error = new StillRunning("the client disconnected, and the handler has not responded since");
  setTimeout(() => reject(error), LEFT_MS_MAX).unref();
}
