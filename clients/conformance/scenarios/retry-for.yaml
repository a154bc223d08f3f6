# With retry_for_ms, handle keeps the message and retries in process instead of returning later.

- name: a message is retried in process until it is done, each time as a new attempt
  cases:
    - call: { handle: { key: busy, retry_for_ms: 50000, effect: { returns: x } } }
      sidecar:
        - { expect: { begin: { attempt_id: $first } }, answer: { outcome: IN_PROGRESS, retry_after_ms: 1000 } }
        - { expect: { begin: { attempt_id: $second } }, answer: { outcome: BACKING_OFF, retry_after_ms: 50 } }
        - expect: { begin: { attempt_id: $third } }
          answer: &started { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
        - { expect: { complete: { kind: SUCCEEDED } }, answer: { outcome: STORED } }
      result: { action: ack, outcome: DONE, effect_runs: 1 }
    - call: { handle: { key: retryable, retry_for_ms: 50000, effect: { retryable: no connection } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { complete: { kind: RETRYABLE } }, answer: { outcome: STORED } }
        - { expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: SUCCEEDED } } }
      result: { action: ack, outcome: DONE, effect_runs: 1 }
    - call: { handle: { key: poison, repeatable: true, retry_for_ms: 50000, effect: { fails: bad row } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { end_lease: {} }, answer: { outcome: RENEWED } }
        - { expect: { begin: {} }, answer: *started }
        - { expect: { end_lease: {} }, answer: { outcome: RENEWED } }
        - { expect: { begin: {} }, answer: { outcome: UNRESOLVED, record: { state: UNKNOWN } } }
      result: { action: dead, outcome: UNRESOLVED, effect_runs: 2 }
    - call: { handle: { key: later-version, retry_for_ms: 50000, effect: { returns: x } } }
      sidecar:
        - { expect: { begin: {} }, answer: { outcome: 99 } }
        - { expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: SUCCEEDED } } }
      result: { action: ack, outcome: DONE, effect_runs: 0 }

- name: a message is not retried where that cannot help in time
  cases:
    - call: { handle: { key: held, retry_for_ms: 50000, effect: { fails: the response timed out } } }
      sidecar: [{ expect: { begin: {} }, answer: *started }]
      result: { action: dead, outcome: UNKNOWN, effect_runs: 1 }
    - call: { handle: { key: early, stream: order-1, sequence: 6, retry_for_ms: 50000, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: GAP, retry_after_ms: 2000 } }]
      result: { action: later, outcome: GAP, delay_ms: 2000, effect_runs: 0 }
    - call: { handle: { key: too-late, retry_for_ms: 5000, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: BACKING_OFF, retry_after_ms: 9000 } }]
      result: { action: later, outcome: BACKING_OFF, delay_ms: 9000, effect_runs: 0 }
    - call: { handle: { key: fatal, retry_for_ms: 50000, effect: { fatal: no such order } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { complete: { kind: FAILED } }, answer: { outcome: STORED } }
      result: { action: ack, outcome: FAILED, effect_runs: 1 }
    - call: { handle: { key: invalid, retry_for_ms: 50000, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { status: INVALID_ARGUMENT, reason: INVALID_ARGUMENT } }]
      result: { action: dead, outcome: REFUSED, effect_runs: 0 }
