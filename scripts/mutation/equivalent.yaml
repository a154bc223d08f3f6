# The mutants that no request can tell from the source, as `npm run mutate` names them: function | source -> mutant.
src/domain/advance.ts:
  - why: The service sets the tiebreak to 0 in the other modes, so isAfter compares only the sequences there.
    mutants:
      - 'rejectionReason | mode === "last_write_wins" -> true'
src/domain/backoff.ts:
  - why: One more doubling is cut back to the cap.
    mutants:
      - "fullJitter | ceiling < backoff.cap -> ceiling <= backoff.cap"
src/domain/begin.ts:
  - why: The switch has a case for every state.
    mutants:
      - "decideBegin | default: return assertNever(record); -> default:"
  - why: >-
      It narrows the type. A dead letter is the only other record with endedBy, and it always has at least one attempt.
    mutants:
      - 'neverExecuted | record.state === "retryable" -> true'
src/domain/complete.ts:
  - why: &narrows It narrows the type. A record in another state lacks the field that is compared next.
    mutants:
      - 'decideComplete | record.state !== "in_progress" -> false' # the one in `late`
  - why: &equal Both branches have the same value when the two sides are equal.
    mutants:
      - "wasLost | context.lastToken > BigInt(context.nowUs) -> context.lastToken >= BigInt(context.nowUs)"
src/domain/forget.ts:
  - why: *narrows
    mutants:
      - 'decideForget | record.state === "in_progress" -> true'
src/domain/history.ts:
  - why: It narrows the type. decideComplete has already returned for a retryable failure in any other state.
    mutants:
      - 'withFailure | record.state === "in_progress" -> true'
src/domain/record.ts:
  - why: *narrows
    mutants:
      - 'isHeld | record.state === "in_progress" -> true'
      - 'isAttemptOf | record.state === "in_progress" -> true'
src/domain/resolve.ts:
  - why: *narrows
    mutants:
      - 'decideResolve | record.state === "in_progress" -> true'
src/domain/result.ts:
  - why: It only skips work whose result would be the same.
    mutants:
      - "toStoredResult | metadata.length > 1 -> metadata.length >= 1"
      - "toStoredResult | metadata.length > 1 -> true"
      - "oversizedFields | over.metadata || over.reference || over.content_type -> true"
  - why: The names are an object's keys, so no two are equal. V8's sort only asks whether the result is negative.
    mutants:
      - "byName | a < b -> a <= b"
      - "byName | a > b -> a <= b"
      - "byName | a > b -> a >= b"
      - "byName | a > b -> false"
      - "byName | a > b -> true"
src/domain/stream.ts:
  - why: *equal
    mutants:
      - "outOfOrder | expected < 0n -> expected <= 0n"
      - "outOfOrder | expected > UINT64_MAX -> expected >= UINT64_MAX"
src/domain/tombstone.ts:
  - why: It narrows the type. finishedFields and the stored format give only a success a compaction.
    mutants:
      - 'isCompact | record.state === "succeeded" -> true'
      - 'isDueForCompaction | record.state === "succeeded" -> true'
