# The retry window, including the fallback for a sidecar before 0.4.0, which ignores the field.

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
    - call: { ask: { key: asked, repeatable: true, retry_window_ms: 60000, target: { happened: false }, effect: *charge } }
      sidecar:
        - { expect: { begin: {} }, answer: *dead }
        - { expect: { complete: { kind: RETRYABLE } }, answer: { outcome: ALREADY_STORED, result_differs: true } }
        - { expect: { begin: { retry_window_ms: 60000 } }, answer: *dead }
      result: *passed

- name: a late attempt from a sidecar that ignores the window is released and dead-lettered
  call: { once: { key: k, repeatable: true, retry_window_ms: 60000, effect: *charge } }
  sidecar:
    - expect: { begin: {} }
      answer: &late
        outcome: STARTED
        attempt: { number: 3, fencing_token: 9, lease_ms: 30000, takeover: true }
        record: { state: IN_PROGRESS, attempts: 3, created_at: { seconds: 1000 }, updated_at: { seconds: 1060, nanos: 1000000 } }
    - &release { expect: { release: { fencing_token: 9 } }, answer: { outcome: RELEASED } }
    - &last { expect: { begin: { max_attempts: 2, retry_window_ms: 60000 } }, answer: *dead }
  result: *passed

- name: the fallback also applies after a wait, and after ask reports that nothing happened
  cases:
    - call: { once: { key: waited, repeatable: true, retry_window_ms: 60000, effect: *charge } }
      sidecar:
        - { expect: { begin: {} }, answer: { outcome: IN_PROGRESS, retry_after_ms: 1 } }
        - { expect: { begin: {} }, answer: *late }
        - *release
        - *last
      result: *passed
    - call: { ask: { key: asked, retry_window_ms: 60000, target: { happened: false }, effect: *charge } }
      sidecar:
        - { expect: { begin: {} }, answer: { outcome: UNRESOLVED, record: { state: UNKNOWN, attempts: 2, fencing_token: 8 } } }
        - { expect: { complete: { kind: RETRYABLE } }, answer: { outcome: STORED } }
        - { expect: { begin: {} }, answer: *late }
        - *release
        - *last
      result: *passed

- name: an attempt runs inside the window, without a window, or as the first after an operator's release
  cases:
    - call: { once: { key: inside, repeatable: true, retry_window_ms: 60001, effect: *charge } }
      sidecar:
        - { expect: { begin: {} }, answer: *late }
        - &stored { expect: { complete: { kind: SUCCEEDED } }, answer: { outcome: STORED } }
      result: &ran { returns: a charge, effect_runs: 1 }
    - call: { once: { key: unlimited, repeatable: true, effect: *charge } }
      sidecar: [{ expect: { begin: { retry_window_ms: 0 } }, answer: *late }, *stored]
      result: *ran
    - call: { once: { key: resolved, repeatable: true, retry_window_ms: 60000, effect: *charge } }
      sidecar:
        - expect: { begin: {} }
          answer:
            outcome: STARTED
            attempt: { number: 1, fencing_token: 9, lease_ms: 30000 }
            record: { state: IN_PROGRESS, attempts: 1, created_at: { seconds: 1000 }, updated_at: { seconds: 9000 } }
        - *stored
      result: *ran
