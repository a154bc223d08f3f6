# The retry window.

- name: the retry window is sent, and the error names it once it has passed
  cases:
    - call: { once: { key: late, repeatable: true, retry_window_ms: 60000, effect: &charge { returns: a charge } } }
      sidecar:
        - expect: { begin: { retry_window_ms: 60000, max_attempts: 0 } }
          answer: &dead
            outcome: UNRESOLVED
            record:
              { state: DEAD_LETTERED, attempts: 2, fencing_token: 9, created_at: { seconds: 1000 }, updated_at: { seconds: 1061 } }
      result: &passed
        error: not_run
        outcome: UNRESOLVED
        message: !pattern ".*: the retry window of (60000 ms|60 s|1m0s) has passed.*"
        effect_runs: 0
    - call: { once: { key: out-of-attempts, repeatable: true, retry_window_ms: 120000, effect: *charge } }
      sidecar: [{ expect: { begin: {} }, answer: *dead }]
      result: { outcome: UNRESOLVED, message: !pattern "(?!.*window).*", effect_runs: 0 }
    - call: { once: { key: repeatable, repeatable: true, effect: *charge } }
      sidecar:
        - expect: { begin: { retry_window_ms: 82800000 } }
          answer:
            outcome: UNRESOLVED
            record:
              { state: DEAD_LETTERED, attempts: 2, fencing_token: 9, created_at: { seconds: 1000 }, updated_at: { seconds: 91000 } }
      result:
        outcome: UNRESOLVED
        message: !pattern ".*: the retry window of (82800000 ms|82800 s|23h0m0s) has passed.*"
        effect_runs: 0
    - call: { once: { key: zero, repeatable: true, retry_window_ms: 0, effect: *charge } }
      sidecar:
        - expect: { begin: { retry_window_ms: 0 } }
          answer:
            outcome: UNRESOLVED
            record:
              { state: DEAD_LETTERED, attempts: 2, fencing_token: 9, created_at: { seconds: 1000 }, updated_at: { seconds: 7690601 } }
      result:
        outcome: UNRESOLVED
        message: !pattern ".*: the retry window of (7689600000 ms|7689600 s|2136h0m0s) has passed.*"
        effect_runs: 0
    - call: { ask: { key: asked, repeatable: true, retry_window_ms: 60000, target: { happened: false }, effect: *charge } }
      sidecar:
        - { expect: { begin: {} }, answer: *dead }
        - { expect: { complete: { kind: RETRYABLE } }, answer: { outcome: ALREADY_STORED, result_differs: true } }
        - { expect: { begin: { retry_window_ms: 60000 } }, answer: *dead }
      result: *passed

- name: only a repeatable call has a default window of its own
  cases:
    - call: { once: { key: holding, effect: *charge } }
      sidecar:
        - expect: { begin: { retry_window_ms: 0 } }
          answer: &replay { outcome: REPLAY, record: { state: SUCCEEDED, result: { body: '"a charge"', content_type: application/json } } }
      result: { returns: a charge, effect_runs: 0 }
    - call: { handle: { key: message, repeatable: true, effect: *charge } }
      sidecar: [{ expect: { begin: { retry_window_ms: 82800000 } }, answer: *replay }]
      result: { action: ack, effect_runs: 0 }
