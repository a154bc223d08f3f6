# How long a finished key is remembered. If Complete omits the value, a redelivery after the default of 7 days runs again.

- name: the tombstone option reaches Complete, for a success and for a permanent failure
  cases:
    - call: { once: { key: succeeds, tombstone_ms: 3456000000, effect: &succeeds { returns: receipt } } }
      sidecar:
        - &begin { expect: { begin: {} }, answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } } }
        - { expect: { complete: { kind: SUCCEEDED, tombstone_retention_ms: 3456000000 } }, answer: { outcome: STORED } }
      result: { returns: receipt, effect_runs: 1 }
    - call: { once: { key: fails, tombstone_ms: 3456000000, effect: &fails { fatal: card declined } } }
      sidecar:
        - *begin
        - { expect: { complete: { kind: FAILED, tombstone_retention_ms: 3456000000 } }, answer: { outcome: STORED } }
      result: { error: effect, effect_runs: 1 }

- name: a queue adapter's tombstone lasts 30 days by default
  cases:
    - call: { consume: { key: succeeds, effect: *succeeds } }
      sidecar:
        - *begin
        - { expect: { complete: { kind: SUCCEEDED, tombstone_retention_ms: 2592000000 } }, answer: { outcome: STORED } }
      result: { action: ack, effect_runs: 1 }
    - call: { consume: { key: fails, effect: *fails } }
      sidecar:
        - *begin
        - { expect: { complete: { kind: FAILED, tombstone_retention_ms: 2592000000 } }, answer: { outcome: STORED } }
      result: { effect_runs: 1 }
