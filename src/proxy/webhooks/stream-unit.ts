/** Begins a webhook event in a stream that may mix whole seconds and ns, which the store compares as plain numbers. */
import type { BeginResponse } from "../../api/gen/onceward/v1/BeginResponse.ts";
import type { WebhookSettings } from "../../config/webhooks.ts";
import type { RecordAddress } from "../../domain/address.ts";
import { comparableTo, isNanos, isSeconds } from "../../domain/inbox/time-unit.ts";
import { BEGIN_MS_MAX, type BeginResult } from "../../service/attempt.ts";
import type { CallResult } from "../../service/call.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { retryTransient } from "../../service/retry.ts";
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
  // Begin waits for the end of an outage, or reports it.
  const read = () => deps.store.sequences.read(address).catch(() => undefined);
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
    const after = await readStream(deps, address);
    if ("error" in after) {
      await undo(begun);
      return { begun: after, sequence: first };
    }
    second = comparableToStream(given, after.response);
  }
  if (second === first) return { begun, sequence: first };
  await undo(begun);
  return { begun: await begin(second), sequence: second };
}

/** Waits for the end of an outage for as long as a Begin does. */
function readStream(deps: ServiceDeps, address: RecordAddress): Promise<CallResult<Position>> {
  const read = () =>
    deps.store.sequences.read(address).then(
      (response) => ({ response }),
      (error: unknown) => ({ error: toErrorStatus(deps, error) }),
    );
  return retryTransient(read, { kind: "request", forMs: BEGIN_MS_MAX, stopping: deps.stopping });
}

/** Nothing retries a stale event, so a record that only this attempt has used must not stay. */
async function undo({ attempt, response }: Exclude<BeginResult, { error: unknown }>): Promise<void> {
  await (attempt?.number === 1 && !response.record ? attempt.forget() : attempt?.release());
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
