# The HTTP middleware's list of statuses that leave the outcome unknown.

- name: a status in ambiguous_on is sent, but is never stored and does not free the key
  cases:
    - call: { http: { key: conflict, ambiguous_on: &listed [409], handler: { status: 409, body: in use } } }
      sidecar:
        - &begin { expect: { begin: {} }, answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } } }
        - expect: { checkpoint: { name: "onceward:cause POST /charges: status 409" } }
          answer: &saved { outcome: SAVED, lease_ms: 30000 }
        - &ended { expect: { end_lease: {} }, answer: { outcome: RENEWED } }
      result: { status: 409, body: in use, handler_runs: 1 }
    - call: { http: { key: store, ambiguous: store, ambiguous_on: *listed, handler: { status: 409 } } }
      sidecar: &held [*begin, { expect: { checkpoint: {} }, answer: *saved }, *ended]
      result: { status: 409, handler_runs: 1 }
    - call: { http: { key: store-5xx, ambiguous: store, ambiguous_on: [503], handler: { status: 503 } } }
      sidecar: *held
      result: { status: 503, handler_runs: 1 }
    - call: { http: { key: store-error, ambiguous: store, ambiguous_on: [500], handler: { fails: a mistake } } }
      sidecar: *held
      result: { handler_runs: 1 }
    - call: { http: { key: retry, ambiguous: retry, ambiguous_on: *listed, handler: { status: 409 } } }
      sidecar: [*begin, { expect: { complete: { kind: RETRYABLE, retry_after_ms: 1 } }, answer: { outcome: STORED } }]
      result: { status: 409, handler_runs: 1 }
    - call: { http: { key: unlisted-402, ambiguous_on: *listed, handler: { status: 402 } } }
      sidecar:
        - *begin
        - { expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 402 } } } }, answer: { outcome: STORED } }
      result: { status: 402, handler_runs: 1 }
    - call: { http: { key: unlisted-5xx, ambiguous: store, ambiguous_on: [400, 599], handler: { status: 503 } } }
      sidecar:
        - *begin
        - { expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 503 } } } }, answer: { outcome: STORED } }
      result: { status: 503, handler_runs: 1 }

- name: a value in ambiguous_on that is no error status is rejected when the middleware is created
  cases:
    - call: { http: { key: success, ambiguous_on: [429, 200], handler: { status: 200 } } }
      result: { rejected: !pattern ".*must list statuses from 400 to 599, such as 409 and 429, but has 200", handler_runs: 0 }
    - call: { http: { key: below, ambiguous_on: [399], handler: { status: 200 } } }
      result: { rejected: !pattern ".*must list statuses from 400 to 599, such as 409 and 429, but has 399", handler_runs: 0 }
    - call: { http: { key: above, ambiguous_on: [600], handler: { status: 200 } } }
      result: { rejected: !pattern ".*must list statuses from 400 to 599, such as 409 and 429, but has 600", handler_runs: 0 }
