/** How requests to the listener in front of a service were answered, for the metrics. */
export const HTTP_ANSWERS = {
  passed: "forwarded without being guarded",
  carried_out: "reached the upstream for the first time",
  replayed: "received the stored response",
  streamed: "received an event stream, which is not stored",
  not_recorded: "the response was sent before it could be recorded",
  in_progress: "409: the first request is still in progress",
  outcome_unknown: "409: the outcome of the first request is unknown",
  answer_not_kept: "409: the response was not stored, or the key was resolved as failed",
  key_reused: "422: the key was used for a different request",
  refused: "any other 4xx from the proxy itself",
  service_unreachable: "503: the upstream is unreachable",
  service_broke_off: "502: the upstream did not respond",
  unavailable: "503: the store is unavailable, or there is no memory for the body",
} as const;

export type HttpOutcome = keyof typeof HTTP_ANSWERS;

/** The proxy's counters, since the process started. */
export class HttpCounters {
  /** Open connections of clients. */
  connections = 0;
  /** Connections, from clients or to the upstream, for which there was no room. */
  rejectedConnections = 0;
  readonly #counts = new Map<HttpOutcome, number>();

  count(answer: HttpOutcome): void {
    this.#counts.set(answer, (this.#counts.get(answer) ?? 0) + 1);
  }

  countOf(answer: HttpOutcome): number {
    return this.#counts.get(answer) ?? 0;
  }
}
