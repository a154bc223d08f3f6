# The interceptor for gRPC. The message of a request is its key.

- name: a message is stored with its type
  call: { grpc: { key: k, handler: { returns: receipt } } }
  sidecar:
    - expect:
        begin:
          address: { operation: conformance.Charges/Charge, key: "2bd806c97f0e00af1a1fc3328fa763a9:k" }
          lapse_policy: HOLD
          fingerprint: { payload: "\x0A\x01k" } # The request as it is sent, its fields and map entries in order.
      answer: &started { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
    - expect:
        complete:
          kind: SUCCEEDED
          result:
            body: "\x0A\x07receipt"
            content_type: application/protobuf
            metadata: { message: google.protobuf.StringValue }
      answer: { outcome: STORED }
  result: { code: OK, returns: receipt, replayed: false, handler_runs: 1 }

- name: an error that is final is stored as a google.rpc.Status
  call: { grpc: { key: k, handler: { status: NOT_FOUND, text: no such card } } }
  sidecar:
    - { expect: { begin: {} }, answer: *started }
    - expect:
        complete:
          kind: SUCCEEDED
          result:
            body: "\x08\x05\x12\x0Cno such card"
            content_type: application/protobuf
            metadata: { message: google.rpc.Status }
      answer: { outcome: STORED }
  result: { code: NOT_FOUND, text: no such card, replayed: false, handler_runs: 1 }

- name: what is stored is repeated, a message and an error
  cases:
    - call: { grpc: { key: message, handler: { returns: a second charge } } }
      sidecar:
        - expect: { begin: {} }
          answer:
            outcome: REPLAY
            record:
              state: SUCCEEDED
              result: { body: "\x0A\x07receipt", metadata: { message: google.protobuf.StringValue } }
      result: { code: OK, returns: receipt, replayed: true, handler_runs: 0 }
    - call: { grpc: { key: error, handler: { returns: a second charge } } }
      sidecar:
        - expect: { begin: {} }
          answer:
            outcome: REPLAY
            record:
              state: SUCCEEDED
              result: { body: "\x08\x05\x12\x0Cno such card", metadata: { message: google.rpc.Status } }
      result: { code: NOT_FOUND, text: no such card, replayed: true, handler_runs: 0 }

- name: a call whose handler does not run is told why
  cases:
    - call: { grpc: { key: mismatch, wait_ms: 0, handler: { returns: a second charge } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: MISMATCH } }]
      result: { code: INVALID_ARGUMENT, handler_runs: 0 }
    - call: { grpc: { key: in-progress, wait_ms: 0, handler: { returns: a second charge } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: IN_PROGRESS, retry_after_ms: 400 } }]
      result: { code: ABORTED, retry_after_ms: 400, handler_runs: 0 }
    - call: { grpc: { key: backing-off, wait_ms: 0, handler: { returns: a second charge } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: BACKING_OFF, retry_after_ms: 4000 } }]
      result: { code: ABORTED, retry_after_ms: 4000, handler_runs: 0 }
    - call: { grpc: { key: unresolved, wait_ms: 0, handler: { returns: a second charge } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: UNRESOLVED, record: { state: UNKNOWN } } }]
      result: { code: FAILED_PRECONDITION, text: !pattern '.*was not run again: .*', handler_runs: 0 }
    - call: { grpc: { key: failed, wait_ms: 0, handler: { returns: a second charge } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: FAILED, last_error: declined } } }]
      result: { code: FAILED_PRECONDITION, handler_runs: 0 }
    - call: { grpc: { key: omitted, wait_ms: 0, handler: { returns: a second charge } } }
      sidecar:
        - expect: { begin: {} }
          answer: { outcome: REPLAY, record: { state: SUCCEEDED, result_omitted: true } }
      result: { code: FAILED_PRECONDITION, text: !pattern '.*was not run again: .*', handler_runs: 0 }
    - call: { grpc: { key: no-answer, wait_ms: 0, handler: { returns: a second charge } } }
      sidecar:
        - expect: { begin: {} }
          answer: { status: UNAVAILABLE, reason: STORE_UNAVAILABLE, retry_after_ms: 60000 }
      result: { code: UNAVAILABLE, retry_after_ms: 60000, handler_runs: 0 }
    - call: { grpc: { key: later-version, wait_ms: 0, handler: { returns: a second charge } } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: 99 } }]
      result: { code: FAILED_PRECONDITION, handler_runs: 0 }

- name: a code that does not tell whether the effect happened leaves the outcome unknown
  cases:
    - call: { grpc: { key: hold, handler: { status: INTERNAL } } }
      sidecar: [{ expect: { begin: {} }, answer: *started }]
      result: { code: INTERNAL, handler_runs: 1 }
    - call: { grpc: { key: unavailable, handler: { status: UNAVAILABLE } } }
      sidecar: [{ expect: { begin: {} }, answer: *started }]
      result: { code: UNAVAILABLE, handler_runs: 1 }
    - call: { grpc: { key: store, ambiguous: store, handler: { status: UNKNOWN } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { complete: { kind: SUCCEEDED, result: { body: "\x08\x02" } } }, answer: { outcome: STORED } }
      result: { code: UNKNOWN, handler_runs: 1 }
    - call: { grpc: { key: retry, ambiguous: retry, handler: { status: UNKNOWN } } }
      sidecar:
        - { expect: { begin: {} }, answer: *started }
        - { expect: { complete: { kind: RETRYABLE, retry_after_ms: 1 } }, answer: { outcome: STORED } }
      result: { code: UNKNOWN, handler_runs: 1 }

- name: a call whose key cannot be used, or that does not say whose it is, is refused
  calls:
    - { grpc: { key: "", handler: { returns: receipt } } }
    - { grpc: { key: k, scope: "", handler: { returns: receipt } } }
    - grpc: # 480 characters.
        key: "\
          kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\
          kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\
          kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\
          kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\
          kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\
          kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk"
        handler: { returns: receipt }
  results:
    - { code: INVALID_ARGUMENT, handler_runs: 0 }
    - { code: INVALID_ARGUMENT, handler_runs: 0 }
    - code: INVALID_ARGUMENT
      text: "the idempotency key has 480 bytes, and may have 479: use a hash of it"
      handler_runs: 0
