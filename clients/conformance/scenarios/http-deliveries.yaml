# A middleware as the target of a sidecar that sends `Idempotency-Key: event:delivery`. The calls are concurrent, so the
# script cannot store a response for one and replay it to the next. Instead, both attempts must send the same Begin.

- name: every attempt of a delivery is replayed from one record, and another event with the same body runs
  cases:
    - call:
        http:
          scope: shared
          required: true
          handler: { status: 201 }
          key: da75bbcc7607babe583b8da2c249fa3d
          wire:
            - !request |-
              POST /events HTTP/1.1
              Host: 127.0.0.1
              Connection: close
              X-Note: for the driver
              Content-Type: application/json
              Content-Length: 24
              Idempotency-Key: da75bbcc7607babe583b8da2c249fa3d
              Onceward-Attempt: 1
              Onceward-Fencing-Token: 1798790400000000
              webhook-id: msg_sscPY91X05uHClC6kxCSo159fz3et8pd
              webhook-timestamp: 1798790400
              webhook-signature: v1,pKvxfCb8LaMaDubx9WbJ5k8guNupnxrGMHd2JIGBWpg=

              {"id":"p-1","cents":100}
      sidecar: &replayed
        - expect: &begin
            begin:
              lapse_policy: HOLD
              # SHA-256 of 'POST /events\napplication/json\n{"id":"p-1","cents":100}'
              fingerprint: { payload: !!binary 7u1LMgBbiZRP3WLQmVAroOdT22qE5XWY9WhJpVejPz0= }
          answer: { outcome: REPLAY, record: { state: SUCCEEDED, result: { metadata: { status: 201 } } } }
      result: { status: 201, replayed: true, handler_runs: 0 }
    - call:
        http:
          scope: shared
          required: true
          handler: { status: 201 }
          key: da75bbcc7607babe583b8da2c249fa3d
          wire:
            - !request |-
              POST /events HTTP/1.1
              Host: 127.0.0.1
              Connection: close
              X-Note: for the driver
              Content-Type: application/json
              Content-Length: 24
              Idempotency-Key: da75bbcc7607babe583b8da2c249fa3d
              Onceward-Attempt: 2
              Onceward-Fencing-Token: 1798790405000000
              webhook-id: msg_sscPY91X05uHClC6kxCSo159fz3et8pd
              webhook-timestamp: 1798790405
              webhook-signature: v1,GEIsns6/fMHU7mqQGQjWn196AAdjo1es2HQHFhAc/7A=

              {"id":"p-1","cents":100}
      sidecar: *replayed
      result: { status: 201, replayed: true, handler_runs: 0 }
    - call:
        http:
          scope: shared
          required: true
          handler: { status: 201 }
          key: 616ffede094b2e4e1233d018144d152d
          wire:
            - !request |-
              POST /events HTTP/1.1
              Host: 127.0.0.1
              Connection: close
              X-Note: for the driver
              Content-Type: application/json
              Content-Length: 24
              Idempotency-Key: 616ffede094b2e4e1233d018144d152d
              Onceward-Attempt: 1
              Onceward-Fencing-Token: 1798790400000000
              webhook-id: msg_Jq0dW7mB4tLxv2RaHn6yKc8uZe1fGo3p
              webhook-timestamp: 1798790400
              webhook-signature: v1,foViYK3gJUWbGhJCzUVK1wc+chLQQ1bp6U4V6XiNiBQ=

              {"id":"p-1","cents":100}
      sidecar:
        - expect: *begin
          answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
        - expect: { complete: { kind: SUCCEEDED, result: { metadata: { status: 201 } } } }
          answer: { outcome: STORED }
      result: { status: 201, replayed: false, handler_runs: 1 }
