# A client needs a sidecar of at least its own major and minor version.

- name: an older sidecar's attempt is released, and the error names the fix
  cases:
    - call: { once: { key: no-version, effect: &charge { returns: a charge } } }
      sidecar:
        - &old
          expect: { begin: {} }
          answer: { sidecar_version: "", outcome: STARTED, attempt: &attempt { fencing_token: 9, lease_ms: 30000 } }
        - &release { expect: { release: { fencing_token: 9 } }, answer: { outcome: RELEASED } }
      result: &rejected
        error: not_run
        outcome: NO_ANSWER
        message: !pattern '.*the sidecar is too old: .*client \d+\.\d+\.\d+ needs .* upgrade the sidecar first.*'
        effect_runs: 0
    - call: { once: { key: lower-minor, effect: *charge } }
      sidecar: [{ expect: { begin: {} }, answer: { sidecar_version: 0.9.99, outcome: STARTED, attempt: *attempt } }, *release]
      result: *rejected
    - call: { once: { key: after-a-wait, effect: *charge } }
      sidecar: [{ expect: { begin: {} }, answer: { outcome: IN_PROGRESS, retry_after_ms: 1 } }, *old, *release]
      result: *rejected
    - call: { once: { key: unguarded, repeatable: true, effect: *charge } }
      sidecar: [{ expect: { begin: {} }, answer: { sidecar_version: "", outcome: STARTED, attempt: { unguarded: true } } }]
      result: *rejected
    - call: { ask: { key: held, target: { happened: false }, effect: *charge } }
      sidecar:
        - expect: { begin: {} }
          answer: { sidecar_version: "", outcome: UNRESOLVED, record: { state: UNKNOWN, fencing_token: 8 } }
      result: *rejected

- name: a message is redelivered, whatever an older sidecar responds
  cases:
    - call: { handle: { key: started, effect: *charge } }
      sidecar: [*old, *release]
      result: &later { action: later, outcome: NO_ANSWER, effect_runs: 0 }
    - call: { handle: { key: mismatch, effect: *charge } }
      sidecar: [{ expect: { begin: {} }, answer: { sidecar_version: "", outcome: MISMATCH } }]
      result: *later

- name: a newer sidecar is accepted
  cases:
    - call: { once: { key: higher-major, effect: *charge } }
      sidecar:
        - { expect: { begin: {} }, answer: { sidecar_version: 99.0.0-rc.1, outcome: STARTED, attempt: *attempt } }
        - { expect: { complete: { kind: SUCCEEDED } }, answer: { outcome: STORED } }
      result: { returns: a charge, effect_runs: 1 }
