# A status may have been copied from a provider, so it frees a key only if the route lists it in retry_on.

- name: a 401, 408, 425 or 429 leaves the outcome unknown
  cases:
    - call: { http: { key: too-many, handler: { status: 429, body: slow down } } }
      sidecar:
        - &begin { expect: { begin: {} }, answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } } }
        - expect: { checkpoint: { name: "onceward:cause POST /charges: status 429" } }
          answer: &saved { outcome: SAVED, lease_ms: 30000 }
        - &ended { expect: { end_lease: {} }, answer: { outcome: RENEWED } }
      result: { status: 429, body: slow down, handler_runs: 1 }
    - call: { http: { key: unauthorized, handler: { status: 401 } } }
      sidecar: &held [*begin, { expect: { checkpoint: {} }, answer: *saved }, *ended]
      result: { status: 401, handler_runs: 1 }
    - call: { http: { key: timeout, handler: { status: 408 } } }
      sidecar: *held
      result: { status: 408, handler_runs: 1 }
    - call: { http: { key: too-early, handler: { status: 425 } } }
      sidecar: *held
      result: { status: 425, handler_runs: 1 }
    - call: { http: { key: store, ambiguous: store, handler: { status: 429 } } }
      sidecar: *held
      result: { status: 429, handler_runs: 1 }
    - call: { http: { key: retry, ambiguous: retry, handler: { status: 429 } } }
      sidecar: &freed [*begin, { expect: { complete: { kind: RETRYABLE, retry_after_ms: 1 } }, answer: { outcome: STORED } }]
      result: { status: 429, handler_runs: 1 }
    - call: { http: { key: repeatable, repeatable: true, handler: { status: 429 } } }
      sidecar: # The lease ends, so the next request takes over immediately.
        - &takeOver
          expect: { begin: { lapse_policy: TAKE_OVER, retry_window_ms: 82800000 } }
          answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
        - { expect: { checkpoint: {} }, answer: *saved }
        - *ended
      result: { status: 429, handler_runs: 1 }

- name: a status in retry_on frees the key, unless ambiguous_on lists it too
  cases:
    - call: { http: { key: listed, retry_on: &listed [403, 429, 503], handler: { status: 429, body: slow down } } }
      sidecar: *freed
      result: { status: 429, body: slow down, handler_runs: 1 }
    - call: { http: { key: listed-4xx, retry_on: *listed, handler: { status: 403 } } }
      sidecar: *freed
      result: { status: 403, handler_runs: 1 }
    - call: { http: { key: listed-5xx, ambiguous: store, retry_on: *listed, handler: { status: 503 } } }
      sidecar: *freed
      result: { status: 503, handler_runs: 1 }
    - call: { http: { key: unlisted, retry_on: *listed, handler: { status: 401 } } }
      sidecar: *held
      result: { status: 401, handler_runs: 1 }
    - call: { http: { key: both, retry_on: *listed, ambiguous_on: [429], handler: { status: 429 } } }
      sidecar: *held
      result: { status: 429, handler_runs: 1 }
    # A handler that fails without a response has not chosen the 500.
    - call: { http: { key: error, retry_on: [500], handler: { fails: a mistake } } }
      sidecar: *held
      result: { handler_runs: 1 }

- name: the handler's own Retryable or Fatal decides, whatever the 4xx status
  cases:
    - call: { http: { key: retryable, handler: { status: 429, marks: retryable } } }
      sidecar: [*begin, { expect: { complete: { kind: RETRYABLE } }, answer: { outcome: STORED } }]
      result: { status: 429, handler_runs: 1 }
    - call: { http: { key: fatal, handler: { status: 429, marks: fatal } } }
      sidecar: &stored [*begin, { expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 429 } } } }, answer: { outcome: STORED } }]
      result: { status: 429, handler_runs: 1 }
    - call: { http: { key: fatal-listed, retry_on: [429], handler: { status: 429, marks: fatal } } }
      sidecar: *stored
      result: { status: 429, handler_runs: 1 }

- name: a value in retry_on that is no error status is rejected when the middleware is created
  cases:
    - call: { http: { key: success, retry_on: [429, 200], handler: { status: 200 } } }
      result: { rejected: !pattern ".*must list statuses from 400 to 599, .*but has 200", handler_runs: 0 }

- name: UNAUTHENTICATED, ABORTED and RESOURCE_EXHAUSTED leave the outcome unknown, unless retry_on lists them
  cases:
    - call: { grpc: { key: unauthenticated, handler: { status: UNAUTHENTICATED } } }
      sidecar: [*begin]
      result: { code: UNAUTHENTICATED, handler_runs: 1 }
    - call: { grpc: { key: aborted, retry_on: &codes [RESOURCE_EXHAUSTED, UNAVAILABLE], handler: { status: ABORTED } } }
      sidecar: [*begin]
      result: { code: ABORTED, handler_runs: 1 }
    - call: { grpc: { key: store, ambiguous: store, handler: { status: RESOURCE_EXHAUSTED } } }
      sidecar: [*begin]
      result: { code: RESOURCE_EXHAUSTED, handler_runs: 1 }
    - call: { grpc: { key: retry, ambiguous: retry, handler: { status: RESOURCE_EXHAUSTED } } }
      sidecar: *freed
      result: { code: RESOURCE_EXHAUSTED, handler_runs: 1 }
    - call: { grpc: { key: repeatable, repeatable: true, handler: { status: RESOURCE_EXHAUSTED } } }
      sidecar: [*takeOver, *ended]
      result: { code: RESOURCE_EXHAUSTED, handler_runs: 1 }
    - call: { grpc: { key: listed, retry_on: *codes, handler: { status: RESOURCE_EXHAUSTED } } }
      sidecar: *freed
      result: { code: RESOURCE_EXHAUSTED, handler_runs: 1 }
    - call: { grpc: { key: listed-ambiguous, retry_on: *codes, handler: { status: UNAVAILABLE } } }
      sidecar: *freed
      result: { code: UNAVAILABLE, handler_runs: 1 }
