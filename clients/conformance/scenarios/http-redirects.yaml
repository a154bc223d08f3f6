# A client follows a stored 307 or 308 with the same key. Each hop has its own record.

- name: a request to the stored Location gets its own record
  call: &call { http: { key: k, path: /charges?v=2, handler: { status: 201, body: receipt } } }
  sidecar:
    - &mismatch
      expect: { begin: &hop0 { address: { key: "2bd806c97f0e00af1a1fc3328fa763a9:k" } } }
      answer: { outcome: MISMATCH }
    - expect: { get: *hop0 }
      answer: &here
        found: true
        record:
          state: SUCCEEDED
          result: { metadata: { status: "307", "header:location": "https://shop.example/charges?v=2" } }
    - expect: { begin: &hop1 { address: { key: "2bd806c97f0e00af1a1fc3328fa763a9.1:k" } } }
      answer: &started { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
    - { expect: { complete: *hop1 }, answer: { outcome: STORED } }
  result: &executed { status: 201, body: receipt, handler_runs: 1 }

- name: a second redirect leads to a third record
  call: *call
  sidecar:
    - *mismatch
    - &elsewhere
      expect: { get: *hop0 }
      answer:
        found: true
        record: { state: SUCCEEDED, result: { metadata: { status: "308", "header:location": /charges?v=1 } } }
    - { expect: { get: *hop1 }, answer: *here }
    - { expect: { begin: &hop2 { address: { key: "2bd806c97f0e00af1a1fc3328fa763a9.2:k" } } }, answer: *started }
    - { expect: { complete: *hop2 }, answer: { outcome: STORED } }
  result: *executed

- name: a request to any other URL than the stored Location is rejected
  call: *call
  sidecar: [*mismatch, *elsewhere]
  result: { status: 422, handler_runs: 0 }

- name: the Location of a 201 is not a redirect
  call: *call
  sidecar:
    - *mismatch
    - expect: { get: *hop0 }
      answer:
        found: true
        record: { state: SUCCEEDED, result: { metadata: { status: "201", "header:location": /charges?v=2 } } }
  result: { status: 422, handler_runs: 0 }
