# Calls of one workflow object, or inner calls of one attempt. A process warns once per operation, so each scenario has
# operations of its own.

- name: a workflow warns once if it gets a replay of a step that it ran
  call: { group: { operation: loop, within: workflow, calls: [&ship { name: ship }, *ship, *ship] } }
  sidecar:
    - &started
      expect: { begin: {} }
      answer: { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
    - &stored { expect: { complete: { kind: SUCCEEDED } }, answer: { outcome: STORED } }
    - &replay
      expect: { begin: {} }
      answer: { outcome: REPLAY, record: { state: SUCCEEDED, result: { body: '"done"', content_type: application/json } } }
    - *replay
  result: { effect_runs: 1, warnings: 1, warning: !pattern ".*loop/ship.*its own step name.*" }

# The client cannot distinguish this from a loop, and a new step name would run the effect twice.
- name: the warning tells a workflow that runs again after an error outside its steps to keep their names
  call: { group: { operation: rerun, within: workflow, calls: [{ name: pay }, { name: pay }, *ship] } }
  sidecar: [*started, *stored, *replay, *started, *stored]
  result: { effect_runs: 2, warnings: 1, warning: !pattern ".*a retry of the same effect, keep its name.*a new workflow.*" }

- name: a workflow warns if the replay arrives before the first call has returned
  call: { group: { operation: overlap, within: workflow, calls: [{ name: ship, meanwhile: *ship }] } }
  sidecar: [*started, *replay, *stored]
  result: { effect_runs: 1, warnings: 1 }

- name: a resumed workflow does not warn of the steps that it replays
  call: { group: { operation: resumed, within: workflow, calls: [&pay { name: pay }, *ship] } }
  sidecar: [*replay, *started, *stored]
  result: { effect_runs: 1, warnings: 0 }

- name: a workflow that runs its steps again after an error does not warn
  call: { group: { operation: retried, within: workflow, calls: [*pay, &fails { name: ship, retryable: busy }, *pay, *ship] } }
  sidecar:
    - *started
    - *stored
    - *started
    - &retryable { expect: { complete: { kind: RETRYABLE } }, answer: { outcome: STORED } }
    - *replay
    - *started
    - *stored
  result: { effect_runs: 3, warnings: 0 }

- name: an attempt warns once if it gets a replay of an inner call that it ran
  call: { group: { operation: sellers, within: attempt, calls: [*pay, *pay, *pay] } }
  sidecar: [*started, *started, *stored, *replay, *replay, *stored]
  result: { effect_runs: 1, warnings: 1, warning: !pattern ".*sellers/pay.*its own part in [dD]ownstream.*" }

- name: a call names its parent only if its key is a downstream key of a running attempt
  call:
    group:
      operation: linked
      within: attempt
      calls:
        - *pay
        # The second call runs in the context of the first, but has a key of the outer attempt.
        - { name: mail, part: a, meanwhile: { name: log, part: b } }
        - { name: step, part: c, child: true }
        - { name: own, key: order-1 }
  sidecar:
    - &unlinked
      expect: { begin: { parent: { key: "" } } }
      answer: &attempt { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
    - &linked { expect: { begin: { parent: { operation: linked, key: k } } }, answer: *attempt }
    - *stored
    - *linked
    - *linked
    - *stored
    - *stored
    - *linked
    - *stored
    - *unlinked
    - *stored
    - *stored
  result: { effect_runs: 5, warnings: 0 }

- name: an attempt warns of a shared part, even before the first call has returned
  call:
    group: { operation: part, within: attempt, calls: [{ name: pay, part: a, meanwhile: &partA { name: pay, part: a } }] }
  sidecar: [*started, *started, *replay, *stored, *stored]
  result: { effect_runs: 1, warnings: 1 }

- name: an attempt warns of two child workflows under one downstream key
  call: { group: { operation: children, within: attempt, calls: [&child { name: pay, part: a, child: true }, *child] } }
  sidecar: [*started, *started, *stored, *replay, *stored]
  result: { effect_runs: 1, warnings: 1 }

- name: an attempt does not warn of a replay that has another part or another operation
  call: { group: { operation: parts, within: attempt, calls: [*partA, { name: pay, part: b }, { name: mail, part: a }] } }
  sidecar: [*started, *started, *stored, *replay, *replay, *stored]
  result: { effect_runs: 1, warnings: 0 }

- name: an attempt that makes its inner calls again after an error does not warn
  call: { group: { operation: again, within: attempt, calls: [*pay, *fails, *pay] } }
  sidecar: [*started, *started, *stored, *started, *retryable, *replay, *stored]
  result: { effect_runs: 2, warnings: 0 }

- name: an attempt does not warn of inner calls that have a key of their own
  call: { group: { operation: own-key, within: attempt, calls: [&own { name: pay, key: customer-1 }, *own] } }
  sidecar: [*started, *started, *stored, *replay, *stored]
  result: { effect_runs: 1, warnings: 0 }

- name: an inner call does not inherit repeatable from the client
  only: [python, go, java]
  call: { group: { operation: inherits, within: attempt, client_repeatable: true, calls: [*pay, *partA] } }
  sidecar:
    - &repeatable
      expect: { begin: { lapse_policy: TAKE_OVER } }
      answer: &attempt { outcome: STARTED, attempt: { number: 1, fencing_token: 7, lease_ms: 30000 } }
    - &holding { expect: { begin: { lapse_policy: HOLD, retry_window_ms: 0 } }, answer: *attempt }
    - *stored
    - *holding
    - *stored
    - *stored
  result: { effect_runs: 2, warnings: 0 }

- name: an inner call is repeatable only if it sets that itself, also with a key of its own
  only: [python, go, java]
  call:
    group:
      operation: explicit
      within: attempt
      client_repeatable: true
      calls: [{ name: pay, repeatable: false }, { name: book, repeatable: true }, *own]
  sidecar:
    - *repeatable
    - *holding
    - *stored
    - *repeatable
    - *stored
    - *holding
    - *stored
    - *stored
  result: { effect_runs: 3, warnings: 0 }

- name: a request is not finished by the MISMATCH of an inner call that an earlier attempt may have made
  call: { http: { key: k, handler: { inner: {}, status: 422 } } }
  sidecar:
    - &retry
      expect: { begin: {} }
      answer: { outcome: STARTED, attempt: { number: 2, takeover: true, fencing_token: 8, lease_ms: 30000 } }
    - &mismatch { expect: { begin: { address: { operation: inner } } }, answer: { outcome: MISMATCH } }
    - &cause { expect: { checkpoint: { name: !pattern "onceward:cause .*" } }, answer: { outcome: SAVED } }
    - &ended { expect: { end_lease: {} }, answer: { outcome: RENEWED } }
  result: { status: 422, handler_runs: 1 }

- name: a request is not finished by the MISMATCH of an inner call with a part
  call: &withPart { http: { key: k, handler: { inner: { part: charge }, status: 422 } } }
  sidecar: [*retry, *mismatch, *cause, *ended]
  result: { status: 422, handler_runs: 1 }

- name: a request is not finished by an inner call whose result is gone
  call: *withPart
  sidecar:
    - *retry
    - { expect: { begin: {} }, answer: { outcome: REPLAY, record: { state: SUCCEEDED, result_omitted: true } } }
    - *cause
    - *ended
  result: { status: 422, handler_runs: 1 }

- name: the response to an inner MISMATCH is stored in a first attempt
  call: *withPart
  sidecar: [*started, *mismatch, *stored]
  result: { status: 422, handler_runs: 1 }
