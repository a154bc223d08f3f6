# What a consumer does with a message: ack = done with it, later = deliver it again, dead = put it where somebody looks.

- name: a message is done with when its effect has ended, and comes again where it may
  cases:
    - call: { handle: { operation: apply, key: returns, effect: { returns: x } } }
      sidecar:
        - expect: { begin: {} }
          answer: &started { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
        - { expect: { complete: { kind: SUCCEEDED, result: { body: "" } } }, answer: { outcome: STORED } }
      result: { action: ack, outcome: DONE, effect_runs: 1 }
    - call: { handle: { operation: apply, key: retryable, effect: { retryable: no connection } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { complete: { kind: RETRYABLE } }, answer: { outcome: STORED } }
      result: { action: later, outcome: RETRYABLE, delay_ms: 1000, effect_runs: 1 }
    - call: { handle: { operation: apply, key: fatal, effect: { fatal: no such order } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { complete: { kind: FAILED } }, answer: { outcome: STORED } }
      result: { action: ack, outcome: FAILED, effect_runs: 1 }
    - call: { handle: { operation: apply, key: fails, effect: { fails: the answer timed out } } }
      sidecar: [{ expect: { begin: {} }, answer: *started }]
      result: { action: later, outcome: UNKNOWN, delay_ms: 1000, effect_runs: 1 }
    - call: { handle: { operation: apply, key: fenced, effect: { returns: x } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { complete: {} }, answer: { outcome: FENCED } }
      result: { action: ack, outcome: FENCED, effect_runs: 1 }

- name: a message whose effect does not run is judged by why
  cases:
    - call: { handle: { key: replay, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: SUCCEEDED } } }]
      result: { action: ack, outcome: DONE, effect_runs: 0 }
    - call: { handle: { key: failed, effect: { returns: x } } }
      sidecar:
        - expect: { begin: {} }
          answer: { outcome: REPLAY, record: { state: FAILED, last_error: no such order } }
      result: { action: ack, outcome: FAILED, effect_runs: 0 }
    - call: { handle: { key: in-progress, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: IN_PROGRESS, retry_after_ms: 4000 } }]
      result: { action: later, outcome: IN_PROGRESS, delay_ms: 4000, effect_runs: 0 }
    - call: { handle: { key: backing-off, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: BACKING_OFF, retry_after_ms: 50 } }]
      result: { action: later, outcome: BACKING_OFF, delay_ms: 1000, effect_runs: 0 }
    - call: { handle: { key: mismatch, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: MISMATCH } }]
      result: { action: dead, outcome: MISMATCH, effect_runs: 0 }
    - call: { handle: { key: unresolved, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: UNRESOLVED, record: { state: UNKNOWN } } }]
      result: { action: dead, outcome: UNRESOLVED, effect_runs: 0 }
    - call: { handle: { key: no-answer, effect: { returns: x } } }
      sidecar:
        - expect: { begin: {} }
          answer: { status: UNAVAILABLE, reason: STORE_UNAVAILABLE, retry_after_ms: 60000 }
      result: { action: later, outcome: NO_ANSWER, delay_ms: 60000, effect_runs: 0 }
    - call: { handle: { key: later-version, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: 99 } }]
      result: { action: later, outcome: UNKNOWN, delay_ms: 1000, effect_runs: 0 }
    - call: { handle: { key: "", effect: { returns: x } } }
      result: { action: dead, outcome: REFUSED, effect_runs: 0 }

- name: a message runs when it is its turn in the stream
  cases:
    - call: { handle: { operation: apply, key: next, stream: order-1, sequence: 4, effect: { returns: x } } }
      sidecar:
        - expect: { begin: { address: { stream: order-1, key: next }, ordering: { sequence: 4, mode: STRICT_NEXT } } }
          answer: *started
        - expect: { complete: { address: { stream: order-1, key: next } } }
          answer: { outcome: STORED }
      result: { action: ack, outcome: DONE, effect_runs: 1 }
    - call: { handle: { key: early, stream: order-1, sequence: 6, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: GAP, retry_after_ms: 2000 } }]
      result: { action: later, outcome: GAP, delay_ms: 2000, effect_runs: 0 }
    - call: { handle: { key: old, stream: order-1, sequence: 2, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: STALE } }]
      result: { action: ack, outcome: STALE, effect_runs: 0 }
    - call: { handle: { key: taken, stream: order-1, sequence: 3, effect: { returns: x } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: CONFLICT } }]
      result: { action: dead, outcome: CONFLICT, effect_runs: 0 }
