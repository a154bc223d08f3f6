/** The commands that `inbox show` offers for one target of an event. */
import type { Messages } from "../../../../clients/typescript/src/index.ts";
import { systemClock } from "../../../base/clock.ts";
import { shellWord } from "../../../base/shell-word.ts";
import {
  LATE_REDRIVE_ADVICE,
  mayBeTruncated,
  STALE_RUN,
  staleRisks,
  TRUNCATED_STREAM_ADVICE,
} from "../../../domain/inbox/advice.ts";
import type { InboxSource } from "../../../domain/inbox/entry.ts";
import { isTooOldError } from "../../../domain/inbox/max-age.ts";
import { printable, relative, timestampToMs } from "../../format.ts";

/** How to send the event now, if it is stale, is a dead letter or waits for a retry; or when it was sent anyway. */
export function sendHint(
  { namespace, source }: InboxSource,
  { key, subscription, stream, order, erased }: Messages["StoredEvent"],
  { target, record, retryAt, stale, sentAnywayAt }: Messages["TargetRecord"],
): string | undefined {
  if (sentAnywayAt !== undefined) {
    const when = relative(timestampToMs(sentAnywayAt), systemClock.now());
    return `The replay run "${STALE_RUN}" delivered it to ${printable(target)} ${when}.`;
  }
  const selection = { namespace, target, stream, key: subscription === "" ? key : `${key} ${subscription}` };
  const options = Object.entries(selection).filter(([, value]) => value !== "");
  // No argument can contain NUL.
  if (erased || options.some(([, value]) => value.includes("\0"))) return undefined;
  const words = [shellWord(source), ...options.map(([name, value]) => `--${name}=${shellWord(value)}`)].join(" ");
  const note = mayBeTruncated(stream) ? `\n${TRUNCATED_STREAM_ADVICE}` : "";
  if (stale) {
    return [
      `No delivery to ${printable(target)} is recorded, apart from replay runs, and the stream has moved on.`,
      staleRisks(order, record !== undefined),
      "To send it anyway:",
      `  onceward inbox replay ${words} --run=${STALE_RUN} --reason="send a stale event"${note}`,
    ].join("\n");
  }
  if (record?.state !== "DEAD_LETTERED" && record?.state !== "RETRYABLE") return undefined;
  const warning = isTooOldError(record.lastError) ? `The event is too old. ${LATE_REDRIVE_ADVICE}.\n` : "";
  const due = retryAt === undefined ? "" : ` (its backoff ends ${relative(timestampToMs(retryAt), systemClock.now())})`;
  const state = record.state === "RETRYABLE" ? " --state=waiting" : "";
  const command = `onceward inbox redrive ${words}${state} --reason="retry now"`;
  return `${warning}To retry ${printable(target)} now${due}:\n  ${command}${note}`;
}
