# Workflows: each step is a record of its own.

- name: a workflow that is started again goes on behind the last step that has run
  call:
    workflow:
      name: checkout
      key: order-1
      steps: [{ name: pay, effect: { returns: a second payment } }, { name: ship, effect: { returns: sent } }]
  sidecar:
    - expect: { begin: { address: { operation: checkout/pay, key: order-1 }, lapse_policy: HOLD } }
      answer:
        outcome: REPLAY
        record: { state: SUCCEEDED, result: { body: '"paid"', content_type: application/json } }
    - expect: { begin: { address: { operation: checkout/ship, key: order-1 } } }
      answer: &started { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
    - expect: { complete: { address: { operation: checkout/ship, key: order-1 }, kind: SUCCEEDED } }
      answer: { outcome: STORED }
  result: { returns: [paid, sent], effect_runs: 1 }

- name: a step is kept for 90 days by default
  call: { workflow: { name: checkout, key: order-1, steps: [{ name: pay, effect: { returns: paid } }] } }
  sidecar:
    - { expect: { begin: { retention_ms: 7776000000 } }, answer: *started }
    - { expect: { complete: { kind: SUCCEEDED, retention_ms: 0 } }, answer: { outcome: STORED } }
  result: { returns: [paid], effect_runs: 1 }

- name: a workflow stops at the first step that fails
  call:
    workflow:
      name: checkout
      key: order-1
      steps: [{ name: pay, effect: { fails: the answer timed out } }, { name: ship, effect: { returns: sent } }]
  sidecar:
    - { expect: { begin: { address: { operation: checkout/pay } } }, answer: *started }
  result: { error: effect, text: the answer timed out, effect_runs: 1 }

- name: a workflow stops at a step that may have happened
  call:
    workflow:
      name: checkout
      key: order-1
      steps: [{ name: pay, effect: { returns: paid } }, { name: ship, effect: { returns: sent } }]
  sidecar:
    - expect: { begin: { address: { operation: checkout/pay } } }
      answer: { outcome: UNRESOLVED, record: { state: UNKNOWN } }
  result: { error: not_run, outcome: UNRESOLVED, effect_runs: 0 }
