# What the middleware for HTTP answers where the handler does not run, and what it stores of a handler that fails.

- name: a request whose handler does not run is told why
  cases:
    - call: { http: { key: mismatch, wait_ms: 0, handler: { status: 200 } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: MISMATCH } }]
      result: { status: 422, handler_runs: 0 }
    - call: { http: { key: in-progress, wait_ms: 0, handler: { status: 200 } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: IN_PROGRESS, retry_after_ms: 3100 } }]
      result: { status: 409, retry_after: 4, handler_runs: 0 }
    - call: { http: { key: backing-off, wait_ms: 0, handler: { status: 200 } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: BACKING_OFF, retry_after_ms: 1 } }]
      result: { status: 409, retry_after: 1, handler_runs: 0 }
    - call: { http: { key: unresolved, wait_ms: 0, handler: { status: 200 } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: UNRESOLVED, record: { state: UNKNOWN } } }]
      result:
        status: 409
        retry_after: 0
        detail: !pattern The outcome of .* is unknown.*
        handler_runs: 0
    - call: { http: { key: failed, wait_ms: 0, handler: { status: 200 } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: FAILED, last_error: declined } } }]
      result: { status: 409, retry_after: 0, handler_runs: 0 }
    - call: { http: { key: omitted, wait_ms: 0, handler: { status: 200 } } }
      sidecar:
        - expect: { begin: {} }
          answer: { outcome: REPLAY, record: { state: SUCCEEDED, result_omitted: true } }
      result:
        status: 409
        retry_after: 0
        detail: !pattern The request was already (executed|processed), .*
        handler_runs: 0
    - call: { http: { key: no-answer, wait_ms: 0, handler: { status: 200 } } }
      sidecar:
        - expect: { begin: {} }
          answer: { status: UNAVAILABLE, reason: STORE_UNAVAILABLE, retry_after_ms: 60000 }
      result: { status: 503, retry_after: 60, handler_runs: 0 }
    - call: { http: { key: later-version, wait_ms: 0, handler: { status: 200 } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: 99 } }]
      result: { status: 409, retry_after: 0, handler_runs: 0 }
    - call: { http: { key: streamed, handler: { status: 200 } } } # An answer that was sent while it was written.
      sidecar:
        - expect: { begin: {} }
          answer:
            outcome: REPLAY
            record: { state: SUCCEEDED, result: { metadata: { status: 200, streamed: "true" } } }
      result: { status: 409, retry_after: 0, handler_runs: 0 }

- name: a result that an operator has stored is replayed with its content type, as 200 unless it has a status
  cases:
    - call: { http: { key: plain, handler: { status: 500 } } }
      sidecar:
        - expect: { begin: {} }
          answer: { outcome: REPLAY, record: { state: SUCCEEDED, result: { body: '{"id":17}', content_type: application/json } } }
      result: { status: 200, body: '{"id":17}', headers: { content-type: application/json }, replayed: true, handler_runs: 0 }
    - call: { http: { key: created, handler: { status: 500 } } }
      sidecar:
        - expect: { begin: {} }
          answer:
            outcome: REPLAY
            record: { state: SUCCEEDED, result: { body: "{}", content_type: application/json, metadata: { status: 201 } } }
      result: { status: 201, headers: { content-type: application/json }, handler_runs: 0 }
    - call: { http: { key: header, handler: { status: 500 } } }
      sidecar:
        - expect: { begin: {} }
          answer:
            outcome: REPLAY
            record:
              state: SUCCEEDED
              result: { body: "{}", content_type: application/json, metadata: { "header:content-type": application/pdf } }
      result: { status: 200, headers: { content-type: application/pdf }, handler_runs: 0 }
    - call: { http: { key: no-result, handler: { status: 500 } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: SUCCEEDED } } }]
      result: { status: 409, handler_runs: 0 }
    - call: { http: { key: failed, handler: { status: 500 } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: FAILED, result: { body: "{}" } } } }]
      result:
        status: 409
        detail: The first request with this key failed permanently. Use a new key to try again.
        handler_runs: 0

- name: a final 4xx is stored, and a 5xx or an error leaves the outcome unknown
  cases:
    - call: { http: { key: not-found, handler: { status: 404 } } }
      sidecar:
        - expect: { begin: {} }
          answer: &started { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
        - expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 404 } } } }
          answer: { outcome: STORED }
      result: { status: 404, handler_runs: 1 }
    - call: { http: { key: invalid, handler: { status: 400 } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 400 } } } }
          answer: { outcome: STORED }
      result: { status: 400, handler_runs: 1 }
    - call: { http: { key: declined, handler: { status: 402 } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 402 } } } }
          answer: { outcome: STORED }
      result: { status: 402, handler_runs: 1 }
    - call: { http: { key: conflict, handler: { status: 409 } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 409 } } } }
          answer: { outcome: STORED }
      result: { status: 409, handler_runs: 1 }
    - call: { http: { key: hold, handler: { status: 503 } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { checkpoint: {} }, answer: &saved { outcome: SAVED, lease_ms: 30000 } }
        - &ended { expect: { end_lease: {} }, answer: { outcome: RENEWED } } # Retries get the final 409 immediately.
      result: { status: 503, handler_runs: 1 }
    - call: { http: { key: store, ambiguous: store, handler: { status: 503 } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 503 } } } }
          answer: { outcome: STORED }
      result: { status: 503, handler_runs: 1 }
    - call: { http: { key: retry, ambiguous: retry, handler: { status: 503 } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { complete: { kind: RETRYABLE, retry_after_ms: 1 } }, answer: { outcome: STORED } }
      result: { status: 503, handler_runs: 1 }
    - call: { http: { key: hold-error, handler: { fails: a mistake } } }
      sidecar: [{ expect: { begin: {} }, answer: *started }, { expect: { checkpoint: {} }, answer: *saved }, *ended]
      result: { handler_runs: 1 }
    - call: { http: { key: store-error, ambiguous: store, handler: { fails: a mistake } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 500 } } } }
          answer: { outcome: STORED }
      result: { handler_runs: 1 }
    - call: { http: { key: retry-error, ambiguous: retry, handler: { fails: a mistake } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { complete: { kind: RETRYABLE, retry_after_ms: 1 } }, answer: { outcome: STORED } }
      result: { handler_runs: 1 }

- name: a held request stores its route and cause, but neither its query nor an exception's message
  cases:
    - call: { http: { key: status, path: /charges?token=secret, handler: { status: 503 } } }
      sidecar:
        - { expect: { begin: { address: { operation: POST, key: "2bd806c97f0e00af1a1fc3328fa763a9:status" } } }, answer: *started }
        - expect: { checkpoint: { fencing_token: 7, name: "onceward:cause POST /charges: status 503", data: "", step: 0 } }
          answer: *saved
        - *ended
      result: { status: 503, handler_runs: 1 }
    - call: { http: { key: exception, path: /charges?token=secret, handler: { fails: the card is 4242 } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - expect: # Each language has its own type. Go's driver panics with a string.
            checkpoint:
              name: !pattern 'onceward:cause POST /charges: (status 500, |panic, )?([\w.$]*(Error|Exception)|string)'
              data: ""
          answer: *saved
        - *ended
      result: { handler_runs: 1 }
    - call: { http: { key: second-cause, handler: { status: 502 } } }
      sidecar:
        - expect: { begin: {} }
          answer:
            outcome: STARTED
            attempt: { number: 2, fencing_token: 8, lease_ms: 30000, checkpoint: { name: "onceward:cause POST /charges: status 503" } }
        - { expect: { checkpoint: { name: "onceward:cause POST /charges: status 502" } }, answer: *saved }
        - *ended
      result: { status: 502, handler_runs: 1 }
    - call: { http: { key: rejected, handler: { status: 503 } } } # The response does not depend on it.
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { checkpoint: {} }, answer: { status: PERMISSION_DENIED } }
        - *ended
      result: { status: 503, handler_runs: 1 }

- name: the cause of a held request does not replace a checkpoint of the handler
  call: { http: { key: k, handler: { status: 503 } } }
  sidecar:
    - expect: { begin: {} }
      answer:
        outcome: STARTED
        attempt: { number: 2, fencing_token: 8, lease_ms: 30000, takeover: true, checkpoint: { name: charged, step: 1 } }
    - *ended
  result: { status: 503, handler_runs: 1 }

- name: a handler that runs while the store cannot answer is not stored
  call: { http: { key: k, handler: { status: 201 } } }
  sidecar:
    - { expect: { begin: {} }, answer: { outcome: STARTED, attempt: { number: 1, unguarded: true } } }
  result: { status: 201, handler_runs: 1 }
