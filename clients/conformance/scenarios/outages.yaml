# Outages of the sidecar or its store.

- name: an error says whether the sidecar or its store is unavailable
  cases:
    - call: { once: { key: store, effect: { returns: receipt } } }
      sidecar: [{ expect: { begin: {} }, answer: { status: UNAVAILABLE, reason: STORE_UNAVAILABLE, retry_after_ms: 60000 } }]
      result: &store
        outcome: NO_ANSWER
        message: !pattern ".*not run: the sidecar's store is unavailable;.*"
        effect_runs: 0
    - call: { once: { key: moved, effect: { returns: receipt } } }
      sidecar: [{ expect: { begin: {} }, answer: { status: UNAVAILABLE, reason: SHARD_TABLE_CHANGED, retry_after_ms: 60000 } }]
      result: *store
    - call: { once: { key: sidecar, effect: { returns: receipt } } }
      sidecar: [{ expect: { begin: {} }, answer: { status: UNAVAILABLE, reason: SHUTTING_DOWN, retry_after_ms: 60000 } }]
      result:
        outcome: NO_ANSWER
        message: !pattern ".*not run: the sidecar (is unavailable|did not respond);.*"
        effect_runs: 0

# The store executed a Begin, its response was lost, and the outage outlasted the lease.
- name: a lapsed attempt that is the caller's own is released, and the effect runs with a new id
  call: { once: { key: k, effect: { returns: receipt } } }
  sidecar:
    - { expect: { begin: { attempt_id: $lost } }, answer: drop }
    - expect: { begin: same }
      answer: { outcome: UNRESOLVED, own_attempt: true, record: { state: UNKNOWN, attempts: 1, fencing_token: 7 } }
    - { expect: { release: { fencing_token: 7 } }, answer: { outcome: RELEASED } }
    - expect: { begin: { attempt_id: $new } }
      answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 8, lease_ms: 30000 } }
    - { expect: { complete: { fencing_token: 8, kind: SUCCEEDED } }, answer: { outcome: STORED } }
  result: { returns: receipt, effect_runs: 1 }
