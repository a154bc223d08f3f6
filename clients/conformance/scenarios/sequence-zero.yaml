# Streams start at 1. The sidecar returns CONFLICT for sequence number 0, so that the event is not acknowledged and lost.

- name: a message with sequence number 0 is sent in order, and becomes a dead letter
  call: { handle: { operation: apply, key: first, stream: order-1, sequence: 0, effect: { returns: x } } }
  sidecar:
    - expect: { begin: { address: { stream: order-1, key: first }, ordering: { sequence: 0, mode: STRICT_NEXT } } }
      answer: { outcome: CONFLICT, expected_sequence: 1 }
  result: { action: dead, outcome: CONFLICT, effect_runs: 0 }
