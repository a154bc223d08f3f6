# The table of docs/reference/try-once.md, row by row. table.ci.test.ts plays each case with TypeScript and with both
# Python clients. case.ts describes the fields. `runs` counts the executions of each effect in the whole case.

The effect returns, its result is replayed, or `ask` finds it:
  - name: the effect returns, and its result is replayed
    calls:
      - expect: { status: done, outcome: done, result: receipt, replayed: false, error: false }
      - expect: { status: done, outcome: done, result: receipt, replayed: true, error: false }
    runs: { effect: 1 }
  - name: ask finds it
    options: { ask: happened }
    calls:
      - { effect: { ends: error }, expect: { status: later } }
      - { before: [lapse], expect: { status: done, outcome: done, result: found, replayed: true, error: false } }
    runs: { effect: 1 }
  - name: ask reports that nothing happened
    options: { ask: nothing }
    calls:
      - { before: [crash, tick], expect: { status: done, result: receipt, replayed: false } }
    runs: { effect: 1 }
  - name: the effect catches an inner call's Fatal, and returns
    calls:
      - { effect: { inner: { effect: { ends: fatal }, caught: ignored } }, expect: { status: done, result: receipt } }
    runs: { effect: 1, inner: 1 }

The result is gone:
  - name: the result has expired
    calls:
      - expect: { status: done }
      - { before: [twoDays], expect: { status: done, outcome: resultGone, result: null, replayed: true, error: false } }
    runs: { effect: 1 }
  - name: the result cannot be encoded
    calls:
      - { effect: { ends: unencodable }, expect: { status: done, outcome: refused, replayed: false, error: true } }
      - expect: { status: done, outcome: resultGone, result: null }
    runs: { effect: 1 }

The effect returns, but storing is unconfirmed, or `fail_open` applied:
  - name: the sidecar denies the Complete
    calls:
      - before: [denyComplete]
        expect: { status: done, outcome: denied, result: receipt, replayed: false, error: true }
    runs: { effect: 1 }
  - name: the Complete fails
    calls:
      - before: [breakComplete]
        expect: { status: done, outcome: noAnswer, result: receipt, replayed: false, error: true }
    runs: { effect: 1 }
  - name: fail_open applied
    options: { repeatable: true }
    calls:
      - { before: [outage], expect: { status: done, outcome: noAnswer, result: receipt, replayed: false, error: true } }
    runs: { effect: 1 }

"`NotStored`: `fenced`, `differs`, `notFound`":
  - name: fenced
    options: { repeatable: true }
    calls:
      - { meanwhile: [takeOver], expect: { status: review, outcome: fenced, error: true } }
    runs: { effect: 1, rival: 1 }
  - name: fenced, with a result that cannot be encoded
    options: { repeatable: true }
    calls:
      - { effect: { ends: unencodable }, meanwhile: [takeOver], expect: { status: review, outcome: fenced } }
    runs: { effect: 1, rival: 1 }
  - name: differs
    calls:
      - { meanwhile: [storeSuccess], expect: { status: review, outcome: differs, error: true } }
    runs: { effect: 1 }
  - name: notFound
    calls:
      - { meanwhile: [expire], expect: { status: review, outcome: notFound, error: true } }
    runs: { effect: 1 }

A stored `Fatal`, now or earlier:
  - name: now and earlier
    options: { repeatable: true }
    calls:
      - { effect: { ends: fatal }, expect: { status: failed, outcome: failed, error: true } }
      - expect: { status: failed, outcome: failed, error: true }
    runs: { effect: 1 }
  - name: the failure was already stored
    calls:
      - { effect: { ends: fatal }, meanwhile: [storeFailure], expect: { status: failed, outcome: failed } }
    runs: { effect: 1 }

A `Fatal` that the sidecar rejects, because another attempt took over:
  - name: another attempt succeeded
    options: { repeatable: true }
    calls:
      - { effect: { ends: fatal }, meanwhile: [takeOver], expect: { status: review, outcome: fenced, error: true } }
      - expect: { status: done, result: rival, replayed: true }
    runs: { effect: 1, rival: 1 }
  - name: a success was stored for this attempt
    calls:
      - { effect: { ends: fatal }, meanwhile: [storeSuccess], expect: { status: review, outcome: differs } }
    runs: { effect: 1 }
  - name: the record is gone
    calls:
      - { effect: { ends: fatal }, meanwhile: [expire], expect: { status: review, outcome: notFound } }
    runs: { effect: 1 }

A `Fatal` that is unconfirmed, or under `fail_open`:
  - name: the Complete fails
    calls:
      - { before: [breakComplete], effect: { ends: fatal }, expect: { status: later, outcome: noAnswer, error: true } }
      - expect: { status: later, outcome: inProgress }
    runs: { effect: 1 }
  - name: the sidecar denies the Complete
    calls:
      - { before: [denyComplete], effect: { ends: fatal }, expect: { status: later, outcome: noAnswer } }
    runs: { effect: 1 }
  - name: fail_open applied
    options: { repeatable: true }
    calls:
      - { before: [outage], effect: { ends: fatal }, expect: { status: later, outcome: noAnswer, delayMs: 1000 } }
    runs: { effect: 1 }

"`Retryable`; `NotRun`: `inProgress`, `backingOff`, `noAnswer`, `denied`, `unknown`":
  - name: Retryable and backingOff
    calls:
      - { effect: { ends: retryable }, expect: { status: later, outcome: retryable, delayMs: 60000, error: true } }
      - expect: { status: later, outcome: backingOff, delayMs: 60000, error: true }
      - { before: [lapse], expect: { status: done, replayed: false } }
    runs: { effect: 2 }
  - name: Retryable after the effect has caught an inner call's Fatal
    calls:
      - effect: { inner: { effect: { ends: fatal }, caught: ignored }, ends: retryable }
        expect: { status: later, outcome: retryable }
    runs: { effect: 1, inner: 1 }
  - name: inProgress
    calls:
      - { before: [begin], expect: { status: later, outcome: inProgress, error: true } }
    runs: {}
  - name: noAnswer
    calls:
      - { before: [outage], expect: { status: later, outcome: noAnswer, error: true } }
      - expect: { status: done, replayed: false }
    runs: { effect: 1 }
  - name: denied
    calls:
      - { before: [denyBegin], expect: { status: later, outcome: denied, delayMs: 1000, error: true } }
    runs: {}
  - name: unknown
    calls:
      - { before: [newOutcome], expect: { status: later, outcome: unknown, delayMs: 1000, error: true } }
    runs: {}

Any other error, or an inner call's temporary one, with `ask` or `repeatable`:
  - name: an error with repeatable
    options: { repeatable: true }
    calls:
      - { effect: { ends: error }, expect: &later { status: later, outcome: unknown, delayMs: 1000, error: true } }
      - { before: [lapse], expect: { status: done, replayed: false } }
    runs: { effect: 2 }
  - name: an error with ask
    options: { ask: happened }
    calls:
      - { effect: { ends: error }, expect: *later }
      - expect: { status: later, outcome: inProgress }
    runs: { effect: 1 }
  - name: an inner Retryable with repeatable
    options: { repeatable: true }
    calls:
      - { effect: &innerRetryable { inner: { effect: { ends: retryable } } }, expect: *later }
      - { effect: &inner { inner: {} }, before: [lapse], expect: { status: done } }
    runs: { effect: 2, inner: 2 }
  - name: an inner Retryable with ask
    options: { ask: happened }
    calls:
      - { effect: *innerRetryable, expect: *later }
    runs: { effect: 1, inner: 1 }
  - name: an inner backingOff with repeatable
    options: { repeatable: true }
    calls:
      - { effect: *innerRetryable, expect: *later }
      - { effect: *inner, expect: *later }
    runs: { effect: 2, inner: 1 }
  - name: an inner noAnswer with ask
    options: { ask: happened }
    calls:
      - { effect: *inner, meanwhile: [outage], expect: *later }
    runs: { effect: 1 }

The same with `ask` alone, if the client notices that another attempt took over:
  - name: an error
    options: { ask: happened }
    calls:
      - { effect: { ends: error }, meanwhile: [retryHeld], expect: { status: review, outcome: fenced, error: true } }
    runs: { effect: 1, rival: 1 }
  - name: but not a Retryable
    options: { ask: happened }
    calls:
      - { effect: { ends: retryable }, meanwhile: [retryHeld], expect: { status: later } }
    runs: { effect: 1, rival: 1 }
  - name: but not with repeatable
    options: { repeatable: true }
    calls:
      - { effect: { ends: error }, meanwhile: [takeOver], expect: *later }
    runs: { effect: 1, rival: 1 }

The same with neither:
  - name: an error
    calls:
      - { effect: { ends: error }, expect: &review { status: review, outcome: unknown, error: true } }
      - { before: [lapse], expect: &held { status: review, outcome: unresolved, error: true } }
    runs: { effect: 1 }
  - name: an inner Retryable
    calls:
      - { effect: *innerRetryable, expect: *review }
      - { before: [lapse], expect: *held }
    runs: { effect: 1, inner: 1 }
  - name: an inner noAnswer
    calls:
      - { effect: *inner, meanwhile: [outage], expect: *review }
    runs: { effect: 1 }

"`mismatch`; `unresolved`, also if `ask` cannot tell or a limit is passed":
  - name: mismatch
    calls:
      - { options: { fingerprint: a }, expect: { status: done } }
      - { options: { fingerprint: b }, expect: &mismatch { status: review, outcome: mismatch, error: true } }
    runs: { effect: 1 }
  - name: the effect's row belongs to another request
    options: { repeatable: true }
    calls:
      - { options: { fingerprint: a }, effect: { row: write }, expect: { status: done } }
      - { options: { fingerprint: b }, effect: { row: write }, before: [expire], expect: *mismatch }
    runs: { effect: 2, row: 1 }
  - name: unresolved
    calls:
      - { before: [crash], expect: *held }
    runs: {}
  - name: ask cannot tell
    options: { ask: fails }
    calls:
      - { before: [crash], expect: *held }
    runs: {}
  - name: the limit of attempts is passed
    options: { repeatable: true, maxAttempts: 1 }
    calls:
      - { effect: { ends: error }, expect: *later }
      - { before: [lapse], expect: *held }
    runs: { effect: 1 }
  - name: the retry window is passed
    options: { repeatable: true, retryWindowMs: 60000 }
    calls:
      - { effect: { ends: error }, expect: *later }
      - { before: [lapse], expect: *held }
    runs: { effect: 1 }

An inner call's `Fatal`, `failed`, `mismatch`, `unresolved` or `resultGone`:
  - name: Fatal and failed
    options: { repeatable: true }
    calls:
      - { effect: { inner: { effect: { ends: fatal } } }, expect: *review }
      - { effect: *inner, before: [lapse], expect: *review }
    runs: { effect: 2, inner: 1 }
  - name: Fatal with ask
    options: { ask: happened }
    calls:
      - { effect: { inner: { effect: { ends: fatal } } }, expect: *review }
    runs: { effect: 1, inner: 1 }
  - name: Fatal with neither
    calls:
      - { effect: { inner: { effect: { ends: fatal } } }, expect: *review }
    runs: { effect: 1, inner: 1 }
  - name: Fatal and failed as the cause of a Retryable
    calls:
      - { effect: { inner: { effect: { ends: fatal }, caught: wrapped } }, expect: *review }
      - { effect: { inner: { caught: wrapped } }, before: [lapse], expect: *review }
    runs: { effect: 2, inner: 1 }
  - name: Fatal and failed, replaced by an error without a cause
    options: { repeatable: true }
    calls:
      - { effect: { inner: { effect: { ends: fatal }, caught: ignored }, ends: error }, expect: *review }
      - { effect: &replaced { inner: { caught: ignored }, ends: error }, before: [lapse], expect: *review }
    runs: { effect: 2, inner: 1 }
  - name: unresolved, also if the effect catches it
    options: { repeatable: true }
    calls:
      - { effect: { inner: { effect: { ends: error } } }, expect: *later }
      - { effect: *inner, before: [lapse], expect: *review }
      - { effect: *replaced, before: [lapse], expect: *review }
      - { effect: &retried { inner: { caught: ignored }, ends: retryable }, before: [lapse], expect: *review }
    runs: { effect: 4, inner: 1 }
  - name: resultGone, also if the effect catches it
    options: { repeatable: true, retryWindowMs: 0 }
    calls:
      - { effect: { inner: { options: { retentionMs: 86400000 } }, ends: error }, expect: *later }
      - { effect: *inner, before: [twoDays], expect: *review }
      - { effect: *replaced, before: [lapse], expect: *review }
      - { effect: *retried, before: [lapse], expect: *review }
    runs: { effect: 4, inner: 1 }
  - name: mismatch, also if the effect catches it
    options: { repeatable: true }
    calls:
      - { effect: { inner: { options: { fingerprint: a } }, ends: error }, expect: *later }
      - { effect: { inner: &other { options: { fingerprint: b }, caught: ignored }, ends: error }, expect: *review }
      - { effect: { inner: *other, ends: retryable }, expect: *review }
    runs: { effect: 3, inner: 1 }
  - name: Fatal and failed two levels down, replaced by an error without a cause
    options: { repeatable: true }
    calls:
      - effect: &deep
          inner:
            options: { repeatable: true }
            effect: { inner: { effect: { ends: fatal }, caught: ignored }, ends: error }
        expect: *review
      - { effect: *deep, before: [lapse], expect: *review }
    runs: { effect: 2, inner: 3 }
  - name: unresolved two levels down, but not the error before it
    options: { repeatable: true }
    calls:
      - effect: &deepError
          inner:
            options: { repeatable: true }
            effect: { inner: { effect: { ends: error }, caught: ignored }, ends: retryable }
        expect: *later
      - { effect: *deepError, before: [lapse], expect: *review }
    runs: { effect: 2, inner: 3 }

The effect throws, and the client sees its writes in an open transaction:
  - name: after firstTime
    options: { repeatable: true }
    calls:
      - { effect: { open: firstTime, ends: retryable }, expect: { throws: Retryable } }
      - { effect: { open: firstTime }, before: [lapse], expect: { status: done } }
    runs: { effect: 2, row: 2 }
  - name: in onceIn
    calls:
      - { effect: { open: onceIn }, expect: { throws: Retryable } }
    runs: { effect: 1, row: 1 }
  - name: in an inner call
    options: { repeatable: true }
    calls:
      - effect: { inner: { effect: { open: firstTime, ends: error }, caught: ignored }, ends: retryable }
        expect: { throws: Retryable }
    runs: { effect: 1, inner: 1, row: 1 }
  - name: in the onceIn of an inner call
    options: { repeatable: true }
    calls:
      - { effect: { inner: { effect: { open: onceIn }, caught: wrapped } }, expect: { throws: Retryable } }
    runs: { effect: 1, inner: 1, row: 1 }
  - name: but not after a rollback
    options: { repeatable: true }
    calls:
      - { effect: { open: rolledBack }, expect: { status: later } }
    runs: { effect: 1, row: 1 }

An earlier part's row is unreadable:
  - name: with repeatable
    options: { repeatable: true }
    calls:
      - { effect: { row: write, ends: error }, expect: *later }
      - { effect: { row: corrupt }, before: [lapse], expect: { status: later }, python: { status: review } }
    runs: { effect: 2, row: 1 }
  - name: without repeatable
    calls:
      - { effect: { row: write, ends: retryable }, expect: { status: later } }
      - { effect: { row: corrupt }, before: [lapse], expect: *review }
    runs: { effect: 2, row: 1 }

Cancelled during the effect:
  - name: with repeatable
    options: { repeatable: true }
    calls:
      - { effect: { ends: cancelled }, expect: *later, python: &cancelled { throws: cancelled } }
    runs: { effect: 1 }
  - name: with neither ask nor repeatable
    calls:
      - { effect: { ends: cancelled }, expect: *review, python: *cancelled }
      - { before: [lapse], expect: *held }
    runs: { effect: 1 }

? An invalid call, an ordered call, a running attempt's downstream key, a cancellation before the effect, or TypeScript's closed client
: - name: an empty key
    calls:
      - { key: "", expect: &refused { throws: refused } }
    runs: {}
  - name: a misspelled option
    calls:
      - { options: { repeatible: true }, expect: *refused, python: { throws: TypeError } }
    runs: {}
  - name: a value that only the sidecar rejects
    calls:
      - { options: { namespace: "no spaces" }, expect: *refused }
    runs: {}
  - name: the effect is not a function, so that each retry would execute it
    options: { repeatable: true }
    calls:
      - { misuse: notAFunction, expect: { throws: TypeError } }
      - { misuse: notAFunction, before: [denyBegin], expect: { throws: denied } }
    runs: {}
  - name: an ordered call
    calls:
      - { misuse: ordered, expect: *refused }
    runs: {}
  - name: a running attempt's downstream key
    calls:
      - { misuse: downstreamKey, expect: *refused }
    runs: {}
  - name: a cancellation before the effect
    only: [typescript, asyncio] # Nothing cancels a blocking call.
    calls:
      - { misuse: cancelled, expect: { throws: noAnswer }, python: *cancelled }
    runs: {}
  - name: a cancellation during ask
    options: { ask: cancelled }
    calls:
      - { before: [crash], expect: { throws: unresolved }, python: *cancelled }
    runs: {}
  - name: a closed client
    only: [typescript] # Python's clients connect again.
    calls:
      - { misuse: closed, expect: { throws: noAnswer } }
    runs: {}
