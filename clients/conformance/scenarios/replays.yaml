# Result metadata that a client in another language may have written.

- name: a replay fails if the first call noted that it would differ
  call: { once: { key: k, effect: { returns: a second charge } } }
  sidecar:
    - expect: { begin: {} }
      answer:
        outcome: REPLAY
        record:
          state: SUCCEEDED
          result: { body: '"*****"', content_type: application/json, metadata: { replay-differs: card.number } }
  result: { error: not_run, outcome: RESULT_GONE, effect_runs: 0 }

- name: an unknown result type is ignored
  call: { once: { key: k, effect: { returns: a second charge } } }
  sidecar:
    - expect: { begin: {} }
      answer:
        outcome: REPLAY
        record:
          state: SUCCEEDED
          result: { body: '"receipt"', content_type: application/json, metadata: { result-type: Paid } }
  result: { returns: receipt, effect_runs: 0 }
