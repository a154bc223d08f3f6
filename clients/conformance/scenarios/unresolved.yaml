# What may have happened: a caller that can ask the target settles it, and whoever cannot is refused.

- name: what the target says has happened is stored, and its result returned
  call: { ask: { key: k, target: { happened: true, returns: receipt }, effect: { returns: a second charge } } }
  sidecar:
    - expect: { begin: { attempt_id: $try } }
      answer: { outcome: UNRESOLVED, record: { state: UNKNOWN, attempts: 1, fencing_token: 7 } }
    - expect: { complete: { fencing_token: 7, kind: SUCCEEDED, looked_up: true, result: { body: '"receipt"' } } }
      answer: { outcome: STORED, late: true }
    - expect: { begin: {} }
      answer: &replayed
        outcome: REPLAY
        record: { state: SUCCEEDED, result: { body: '"receipt"', content_type: application/json } }
  result: { returns: receipt, effect_runs: 0 }

- name: what the target says has not happened runs
  call: { ask: { key: k, target: { happened: false }, effect: { returns: receipt } } }
  sidecar:
    - expect: { begin: {} }
      answer: { outcome: UNRESOLVED, record: { state: UNKNOWN, attempts: 1, fencing_token: 7 } }
    - { expect: { complete: { fencing_token: 7, kind: RETRYABLE, retry_after_ms: 1 } }, answer: { outcome: STORED } }
    - expect: { begin: {} }
      answer: { outcome: STARTED, attempt: { number: 2, fencing_token: 8, lease_ms: 30000 } }
    - { expect: { complete: { fencing_token: 8, kind: SUCCEEDED, looked_up: false } }, answer: { outcome: STORED } }
  result: { returns: receipt, effect_runs: 1 }

- name: what somebody else has settled meanwhile holds, whatever the target said
  call: { ask: { key: k, target: { happened: false }, effect: { returns: a second charge } } }
  sidecar:
    - expect: { begin: {} }
      answer: { outcome: UNRESOLVED, record: { state: UNKNOWN, attempts: 1, fencing_token: 7 } }
    - { expect: { complete: { fencing_token: 7 } }, answer: { outcome: ALREADY_STORED, result_differs: true } }
    - { expect: { begin: {} }, answer: *replayed }
  result: { returns: receipt, effect_runs: 0 }

- name: what the target does not know stays held, and so does what is out of attempts
  cases:
    - call: { ask: { key: silent, target: { fails: no connection }, effect: { returns: a second charge } } }
      sidecar:
        - expect: { begin: {} }
          answer: { outcome: UNRESOLVED, record: { state: UNKNOWN, attempts: 1, fencing_token: 7 } }
      result: { error: not_run, outcome: UNRESOLVED, effect_runs: 0 }
    - call: { ask: { key: dead-lettered, target: { happened: false }, effect: { returns: a second charge } } }
      sidecar:
        - expect: { begin: {} }
          answer: &dead { outcome: UNRESOLVED, record: { state: DEAD_LETTERED, attempts: 1, fencing_token: 7 } }
        - { expect: { complete: {} }, answer: { outcome: ALREADY_STORED, result_differs: true } }
        - { expect: { begin: {} }, answer: *dead }
      result: { error: not_run, outcome: UNRESOLVED, effect_runs: 0 }

- name: the error for a held key names the command that lists its record
  call: { once: { operation: "charge $card", key: k, effect: { returns: x } } }
  sidecar:
    - expect: { begin: {} }
      answer:
        outcome: UNRESOLVED
        record: { address: { namespace: default, operation: "charge $card", key: k }, state: UNKNOWN, attempts: 1 }
  result:
    effect_runs: 0
    error: not_run
    outcome: UNRESOLVED
    message: !pattern ".*`onceward list --namespace '?default'? --operation 'charge [$]card'` shows its record.*"
