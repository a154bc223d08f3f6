# Request shapes, sent over a real connection. The README says which requests each shape stands for.

- name: an empty request reaches the handler, and is replayed in any framing
  shapes:
    - { bytes: 0, framing: none }
    - { bytes: 0, framing: length }
    - { bytes: 0, framing: chunked }
    - { bytes: 0, framing: chunked, pieces: 2 } # The last chunk arrives after the head.
    - { bytes: 1, framing: length }

- name: a body reaches the handler unchanged in any split, and every byte is in its fingerprint
  shapes:
    - { bytes: 300, framing: length, pieces: 3 }
    - { bytes: 300, framing: chunked }
    - { bytes: 300, framing: chunked, pieces: 7 }

- name: a body around the size of a read buffer reaches the handler unchanged
  shapes: # Java reads 8 KiB at a time. Python and Node read 64 KiB.
    - { bytes: 8192, framing: length, sends: &ends [first, retry, changed_end] }
    - { bytes: 8193, framing: length, sends: *ends }
    - { bytes: 65536, framing: length, sends: *ends }
    - { bytes: 65537, framing: length, sends: *ends }

- name: header bytes that are not ASCII reach the handler unchanged
  shapes:
    - { bytes: 5, framing: length, note: Báo cáo tháng một.pdf, sends: &same [unkeyed, first, retry] }
    - { bytes: 5, framing: chunked, note: !!binary Y2Fm6f8ucGRm, sends: *same } # Not UTF-8.

# The requests of a scenario are concurrent, and a middleware buffers at most 32 MiB.
- name: a body of 10 MiB reaches the handler unchanged, and is replayed
  shapes: [{ bytes: 10485760, framing: length, sends: [first, retry] }]

- name: every part of a body of 10 MiB is in its fingerprint
  shapes: [{ bytes: 10485760, framing: chunked, pieces: 3, sends: [changed_start, changed_middle, changed_end] }]

- name: a body over 10 MiB is rejected only if it has a key
  shapes:
    - { bytes: 10485761, framing: length, sends: [unkeyed, too_large] }
    - { bytes: 10485761, framing: chunked, sends: [too_large] }

- name: a response of 1 MiB is stored, and a longer one is sent but recorded without its body
  cases:
    - call: { http: { key: stored, handler: { status: 200, body: &longest !filler 1048576 } } }
      sidecar:
        - &begin
          expect: { begin: {} }
          answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
        - expect: { complete: { kind: SUCCEEDED, result: { body: *longest, metadata: { streamed: "" } } } }
          answer: { outcome: STORED }
      result: { status: 200, body: *longest }
    - call: { http: { key: omitted, handler: { status: 200, body: &longer !filler 1048577 } } }
      sidecar:
        - *begin
        - expect: { complete: { kind: SUCCEEDED, result: { body: "", metadata: { streamed: "true" } } } }
          answer: { outcome: STORED }
      result: { status: 200, body: *longer }
