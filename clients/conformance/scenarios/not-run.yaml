# Answers to Begin under which the effect must not run.

- name: what has happened is replayed, whatever else the answer holds
  call: { once: { key: k, effect: { returns: a second charge } } }
  sidecar:
    - expect: { begin: {} }
      answer:
        outcome: REPLAY
        attempt: { number: 1 }
        record: { state: SUCCEEDED, result: { body: '"receipt"', content_type: application/json } }
  result: { returns: receipt, effect_runs: 0 }

- name: what has failed for good is not tried again
  call: { once: { key: k, effect: { returns: a second charge } } }
  sidecar:
    - { expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: FAILED, last_error: card declined } } }
  result: { error: not_run, outcome: FAILED, effect_runs: 0 }

- name: what has happened is not run again where its result is gone
  call: { once: { key: k, effect: { returns: a second charge } } }
  sidecar:
    - { expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: SUCCEEDED, result_omitted: true } } }
  result: { error: not_run, outcome: RESULT_GONE, effect_runs: 0 }

- name: what may have happened is not run again
  call: { once: { key: k, effect: { returns: a second charge } } }
  sidecar:
    - { expect: { begin: {} }, answer: { outcome: UNRESOLVED, record: { state: UNKNOWN } } }
  result: { error: not_run, outcome: UNRESOLVED, effect_runs: 0 }

- name: another request under the same key is refused
  call: { once: { key: k, fingerprint: { amount: 200 }, effect: { returns: a second charge } } }
  sidecar:
    - { expect: { begin: { fingerprint: { payload: '{"amount":200}' } } }, answer: { outcome: MISMATCH } }
  result: { error: not_run, outcome: MISMATCH, effect_runs: 0 }

- name: what is to be tried later says when
  call: { once: { key: k, effect: { returns: a second charge } } }
  sidecar:
    - { expect: { begin: {} }, answer: { outcome: BACKING_OFF, retry_after_ms: 4000 } }
  result: { error: not_run, outcome: BACKING_OFF, retry_after_ms: 4000, effect_runs: 0 }

- name: an outcome that the client does not know runs nothing
  call: { once: { key: k, effect: { returns: a second charge } } }
  sidecar:
    - expect: { begin: {} }
      answer: { outcome: 99, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
  result: { error: not_run, outcome: UNKNOWN, effect_runs: 0 }

- name: a caller waits for the attempt of another one, and gets its result
  call: { once: { key: k, effect: { returns: a second charge } } }
  sidecar:
    - { expect: { begin: { attempt_id: $try } }, answer: { outcome: IN_PROGRESS, retry_after_ms: 900 } }
    - expect: { begin: { attempt_id: $try, wait_ms: 10000 } }
      answer:
        outcome: REPLAY
        record: { state: SUCCEEDED, result: { body: '"receipt"', content_type: application/json } }
  result: { returns: receipt, effect_runs: 0 }

- name: a caller that will not wait is told at once
  call: { once: { key: k, wait_ms: 0, effect: { returns: a second charge } } }
  sidecar:
    - { expect: { begin: { wait_ms: 0 } }, answer: { outcome: IN_PROGRESS, retry_after_ms: 900 } }
  result: { error: not_run, outcome: IN_PROGRESS, retry_after_ms: 900, effect_runs: 0 }

- name: a call that its stream rejects says that an earlier attempt may have run the effect
  cases:
    - call: { once: { key: stale, effect: { returns: receipt } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: STALE } }]
      result: { outcome: STALE, message: !pattern ".*an earlier attempt may have run it.*", effect_runs: 0 }
    - call: { once: { key: conflict, exact_version: 7, effect: { returns: receipt } } }
      sidecar:
        - { expect: { begin: { ordering: { mode: EXACT, sequence: 7 } } }, answer: { outcome: CONFLICT, expected_sequence: 2 } }
      result:
        outcome: CONFLICT
        message: !pattern ".*an earlier attempt may have run it.*: the call has version 7, but the stream is at version 2"
        effect_runs: 0

- name: an error says that an earlier call may have run the effect, unless it names that call's attempt
  cases:
    - call: { once: { key: mismatch, fingerprint: b, effect: { returns: a second refund } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: MISMATCH, record: { state: SUCCEEDED } } }]
      result:
        outcome: MISMATCH
        message: !pattern '(onceward: )?the effect was not run: the key was [a-z ]+ request \(an earlier call may have run it\)'
        effect_runs: 0
    - call: { once: { key: unrecognized, effect: { returns: a second refund } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: 99 } }]
      result: { outcome: UNKNOWN, message: &earlier !pattern '.*not run: .* \(an earlier call may have run it\)', effect_runs: 0 }
    - call: { once: { key: backoff, effect: { returns: a second refund } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: BACKING_OFF, retry_after_ms: 4000 } }]
      result: { outcome: BACKING_OFF, message: !pattern '(?!.*may have run).*the last attempt.*', effect_runs: 0 }
    - call: { once: { key: outage, effect: { returns: a second refund } } }
      sidecar: [{ expect: { begin: {} }, answer: { status: UNAVAILABLE, reason: STORE_UNAVAILABLE, retry_after_ms: 60000 } }]
      result: { outcome: NO_ANSWER, message: *earlier, effect_runs: 0 }

- name: a wait that is longer than the sidecar allows takes several calls
  call: { once: { key: k, wait_ms: 60000, effect: { returns: a second charge } } }
  sidecar:
    - { expect: { begin: { wait_ms: 0 } }, answer: &busy { outcome: IN_PROGRESS, retry_after_ms: 1 } }
    - { expect: { begin: { wait_ms: 10000 } }, answer: *busy }
    - expect: { begin: { wait_ms: 10000 } }
      answer: { outcome: REPLAY, record: { state: SUCCEEDED, result: { body: '"receipt"', content_type: application/json } } }
  result: { returns: receipt, effect_runs: 0 }
