# When a client ends its lease early, so that the retry does not wait.

- name: a repeatable effect with an unknown outcome ends its lease
  call: { once: { key: k, repeatable: true, effect: { fails: connection reset } } }
  sidecar:
    - &started
      expect: { begin: {} }
      answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
    - { expect: { end_lease: { fencing_token: 7 } }, answer: { outcome: RENEWED } }
  result: &failed { error: effect, text: connection reset, effect_runs: 1 }

- name: the caller gets the effect's error even if the lease cannot be ended
  call: { once: { key: k, repeatable: true, effect: { fails: connection reset } } }
  sidecar:
    - *started
    - { expect: { end_lease: {} }, answer: { status: INVALID_ARGUMENT } }
  result: *failed

- name: with ask the lease runs out, because a request to the target may still be in flight
  call: { ask: { key: k, repeatable: true, target: { happened: false }, effect: { fails: connection reset } } }
  sidecar: [*started]
  result: *failed
