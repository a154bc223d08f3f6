# Values that an effect returns, but that are no result.

- name: an effect that returns a received HTTP response with a status from 400 on has an unknown outcome
  cases:
    - call: { once: { key: forbidden, effect: { receives: 403 } } }
      sidecar: &held
        - &begin { expect: { begin: {} }, answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } } }
      result: { error: effect, text: !pattern ".*HTTP response with status 403.*", effect_runs: 1 }
    - call: { once: { key: unavailable, effect: { receives: 503 } } }
      sidecar: *held
      result: { error: effect, text: !pattern ".*HTTP response with status 503.*", effect_runs: 1 }
    - call: { once: { key: parallel, effect: { receives: 429, in_list: true } } }
      sidecar: *held
      result: { error: effect, text: !pattern ".*HTTP response with status 429.*", effect_runs: 1 }

- name: a fenced attempt reports that, even if its result cannot be encoded
  call: { once: { key: k, effect: { unencodable: true } } }
  sidecar: [*begin, { expect: { complete: { kind: SUCCEEDED } }, answer: { outcome: FENCED } }]
  result: { error: not_stored, outcome: FENCED, effect_runs: 1 }
