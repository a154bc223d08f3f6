/** Calls Begin for a webhook event in its stream's order. It waits for earlier events up to the `wait` setting. */
import type { Ordering__Output } from "../../api/gen/onceward/v1/Ordering.ts";
import { monotonicMs } from "../../base/clock.ts";
import { sleep } from "../../base/wait.ts";
import { policiesOf } from "../../config/settings.ts";
import type { WebhookSettings } from "../../config/webhooks.ts";
import { UINT64_MAX } from "../../domain/stream.ts";
import type { BeginResult } from "../../service/attempt.ts";
import type { Caller } from "../../service/caller.ts";
import type { ServiceDeps } from "../../service/context.ts";
import type { WebhookEvent } from "./event.ts";
import { beginInStreamUnit, type SequencedBegin } from "./stream-unit.ts";
import { beginForSubscription } from "./subscription.ts";

/**
 * The first pause before a blocked event is tried again, ms. It doubles with each try. Polling is needed because this
 * process is not notified when another sidecar finishes the earlier event.
 */
const RETRY_MS = 50;
const RETRY_MS_MAX = 1000;
/** Maximum length of a lease, ms. If a sidecar crashes, its events are blocked for this long. */
export const LEASE_MS_MAX = 10_000;
/** The outcomes of Begin that may be different on a later try. */
const MAY_CHANGE: ReadonlySet<unknown> = new Set(["IN_PROGRESS", "BACKING_OFF", "GAP", "CONFLICT"]);

/** The events in this process that wait for an earlier event, by stream. */
export class StreamWaiters {
  readonly #waiting = new Map<string, Set<AbortController>>();

  /** Waits until another event of the stream ends in this process, `ms` have passed, or the sender disconnects. */
  async wait(stream: string, ms: number, disconnected: AbortSignal): Promise<void> {
    const wakeUp = new AbortController();
    const others = this.#waiting.get(stream) ?? new Set();
    this.#waiting.set(stream, others.add(wakeUp));
    await sleep(ms, AbortSignal.any([wakeUp.signal, disconnected]));
    others.delete(wakeUp);
    if (others.size === 0 && this.#waiting.get(stream) === others) this.#waiting.delete(stream);
  }

  /** Makes all waiting events of the stream try again. */
  wake(stream: string): void {
    for (const wakeUp of this.#waiting.get(stream) ?? []) wakeUp.abort();
  }
}

type Ordered = Pick<WebhookSettings, "order">;
type Sequenced = Pick<WebhookEvent, "sequence">;

interface OrderedEvent {
  readonly webhook: WebhookSettings;
  readonly event: WebhookEvent;
  readonly waiters: StreamWaiters;
  /** When to stop waiting, on the monotonic clock. */
  readonly until: number;
}

/**
 * Begins an event. If an earlier attempt has lapsed, this one takes over: the sidecar that ran that attempt has
 * crashed, so the sender got no response and is now retrying.
 */
export async function beginInOrder(
  deps: ServiceDeps,
  { webhook, event, waiters, until }: OrderedEvent,
  caller: Caller,
): Promise<SequencedBegin> {
  const { namespace, stream } = event.address;
  const leaseMs = Math.min(policiesOf(deps.settings, namespace).lease, LEASE_MS_MAX);
  let isBlockedByOwnRecord = true;
  for (let pauseMs = RETRY_MS; ; pauseMs = Math.min(2 * pauseMs, RETRY_MS_MAX)) {
    const leftMs = Math.max(0, Math.floor(until - monotonicMs()));
    const waitMs = isBlockedByOwnRecord ? leftMs : 0;
    const request = { event, digest: event.typeDigest, order: webhook.order, waitMs, leaseMs };
    const result = await beginInStreamUnit(deps, webhook, event, (sequence) => {
      const ordering = orderingOf(webhook, { sequence }, deps.clock.nowUs());
      return beginForSubscription(deps, { ...request, ordering }, caller);
    });
    const { begun, sequence } = result;
    const mayChange =
      "response" in begun &&
      (MAY_CHANGE.has(begun.response.outcome) || (await isTie(deps, webhook, { ...event, sequence }, begun)));
    if (!mayChange || leftMs === 0 || caller.signal().aborted) return result;
    // `wait_ms` makes Begin wait for another attempt of the same event, but not for an earlier event. The response has
    // a record only if this event's own attempt blocks it.
    isBlockedByOwnRecord = begun.response.record !== null && begun.response.record !== undefined;
    await waiters.wait(stream, Math.min(leftMs, pauseMs), caller.signal());
    // Do not begin after the sender has disconnected: the event would be delivered, but the sender would not know.
    if (caller.signal().aborted) return result;
  }
}

/**
 * The ordering for Begin. `order: next` requires consecutive sequence numbers. With `order: newer`, the sequence is
 * usually a timestamp, which has gaps, so an event does not wait for earlier ones. Timestamps often have only whole
 * seconds, so equal ones are ordered by the sidecar's time, and none of them is dropped as stale.
 */
export function orderingOf({ order }: Ordered, { sequence }: Sequenced, nowUs: number): Ordering__Output | null {
  if (sequence === undefined) return null;
  const common = {
    sequence: String(sequence),
    epoch: "0",
    tiebreak: "0",
    onUnknownStream: "UNKNOWN_STREAM_UNSPECIFIED",
    onTerminalFailure: "TERMINAL_FAILURE_UNSPECIFIED",
  } as const;
  return order === "next"
    ? { ...common, mode: "STRICT_NEXT" }
    : { ...common, mode: "LAST_WRITE_WINS", tiebreak: String(nowUs) };
}

/**
 * True if an event is stale only because of the tiebreak: it has the same sequence as the last delivered event, whose
 * sidecar has a clock that is ahead. A little later, the event will be accepted.
 */
export async function isTie(
  { store }: ServiceDeps,
  { order }: Ordered,
  { sequence, address }: Pick<WebhookEvent, "sequence" | "address">,
  result: BeginResult,
): Promise<boolean> {
  if (order === "next" || sequence === undefined || !("response" in result)) return false;
  const { outcome, expectedSequence = 0 } = result.response;
  if (outcome !== "STALE" || BigInt(String(expectedSequence)) !== sequence + 1n) return false;
  // `onceward sequence reset` sets the highest tiebreak, which no later try can beat. If the read fails, retry.
  const position = await store.sequences.read(address).catch(() => undefined);
  return position?.tiebreak !== UINT64_MAX;
}
