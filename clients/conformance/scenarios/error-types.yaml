# What operators and retries learn after an effect has failed with an unknown outcome.

- name: an error's type is saved without its message, and the lease is neither extended nor ended
  call: { once: { key: k, effect: { fails: card 4242 timed out } } }
  sidecar:
    - &started
      expect: { begin: {} }
      answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
    - &saved
      expect:
        error_type:
          name: !pattern 'onceward:cause effect failed with [\w.*$]+'
          fencing_token: 7
          lease_ms: 100
          step: 0
          data: ""
      answer: { outcome: SAVED, lease_ms: 30000 }
  result: &failed { error: effect, text: card 4242 timed out, effect_runs: 1 }

- name: a repeatable effect saves the type before it ends its lease, which the Checkpoint would revive
  call: { once: { key: k, repeatable: true, effect: { fails: card 4242 timed out } } }
  sidecar:
    - *started
    - *saved
    - { expect: { end_lease: {} }, answer: { outcome: RENEWED } }
  result: *failed

- name: the caller gets the effect's error even if its type cannot be saved
  call: { once: { key: k, effect: { fails: card 4242 timed out } } }
  sidecar:
    - *started
    - { expect: { error_type: {} }, answer: { status: UNAVAILABLE, reason: STORE_UNAVAILABLE, retry_after_ms: 60000 } }
  result: *failed

- name: a retry is told that the other attempt may have failed
  call: { once: { key: k, wait_ms: 0, effect: { returns: receipt } } }
  sidecar: [{ expect: { begin: {} }, answer: { outcome: IN_PROGRESS, retry_after_ms: 500 } }]
  result:
    outcome: IN_PROGRESS
    message: !pattern ".*another attempt is running, or has failed and its lease has not expired.*"
    effect_runs: 0

- name: the cause of a held gRPC call is its status code
  call: { grpc: { key: k, handler: { status: DEADLINE_EXCEEDED, text: card 4242 timed out } } }
  sidecar:
    - *started
    - expect: { error_type: { name: "onceward:cause effect failed with DEADLINE_EXCEEDED", lease_ms: 100 } }
      answer: { outcome: SAVED, lease_ms: 30000 }
  result: { code: DEADLINE_EXCEEDED, text: card 4242 timed out, handler_runs: 1 }
