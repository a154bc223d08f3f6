/** Begins a webhook event in a stream that may mix whole seconds and ns, which the store compares as plain numbers. */
import type { BeginResponse } from "../../api/gen/onceward/v1/BeginResponse.ts";
import type { WebhookSettings } from "../../config/webhooks.ts";
import { comparableTo, isNanos, isSeconds } from "../../domain/inbox/time-unit.ts";
import type { BeginResult } from "../../service/attempt.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { toErrorStatus } from "../../service/status.ts";
import type { WebhookEvent } from "./event.ts";

export interface SequencedBegin extends Pick<WebhookEvent, "sequence"> {
  readonly begun: BeginResult;
}

type Position = Awaited<ReturnType<ServiceDeps["store"]["sequences"]["read"]>>;

/** Calls `begin` with a number that is comparable to the stream's position, and returns that number too. */
export async function beginInStreamUnit(
  deps: ServiceDeps,
  { order }: Pick<WebhookSettings, "order">,
  { sequence: given, address }: Pick<WebhookEvent, "sequence" | "address">,
  begin: (sequence: bigint | undefined) => Promise<BeginResult>,
): Promise<SequencedBegin> {
  if (given === undefined || order === "next") return { begun: await begin(given), sequence: given };
  const { sequences } = deps.store;
  // Begin waits for the end of an outage, or reports it.
  const read = () => sequences.read(address).catch(() => undefined);
  // A time in ns passes every position in seconds, so only a read shows that it is late.
  const before = isNanos(given) ? await read() : undefined;
  const first = comparableToStream(given, before);
  const begun = await begin(first);
  if ("error" in begun) return { begun, sequence: first };
  let second = first;
  if (isSeconds(given) && begun.response.outcome === "STALE") {
    second = comparableTo(given, BigInt(String(begun.response.expectedSequence ?? 0)) - 1n);
  } else if (isSeconds(given) && mayBeBlockedByLapse(begun.response)) {
    second = comparableToStream(given, await read());
  } else if (isNanos(first) && begun.attempt !== undefined && !isNanos(before?.last ?? 0n)) {
    // A whole second may have been delivered since the first read. The attempt now keeps the stream from moving.
    try {
      second = comparableToStream(given, await sequences.read(address));
    } catch (error) {
      await begun.attempt.release();
      return { begun: { error: toErrorStatus(deps, error) }, sequence: first };
    }
  }
  if (second === first) return { begun, sequence: first };
  // Nothing retries a stale event, so a record that only this attempt has used must not stay.
  const isNewRecord = begun.attempt?.number === 1 && !begun.response.record;
  await (isNewRecord ? begun.attempt?.forget() : begun.attempt?.release());
  return { begun: await begin(second), sequence: second };
}

/** A record means that the event's own attempt blocks it, and a delay means that the blocking lease is live. */
export function mayBeBlockedByLapse({ outcome, record, retryAfterMs }: BeginResponse): boolean {
  return (outcome === "IN_PROGRESS" || outcome === "CONFLICT") && !record && !Number(retryAfterMs);
}

/** A running or interrupted event counts too, because an older one must not overtake it. */
function comparableToStream(sequence: bigint, position: Position): bigint {
  if (position === undefined) return sequence;
  const { last, reservation } = position;
  const converted = comparableTo(sequence, last);
  return converted < last || reservation === undefined ? converted : comparableTo(converted, reservation.sequence);
}
