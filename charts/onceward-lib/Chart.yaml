apiVersion: v2
name: onceward-lib
type: library
version: 0.12.0
appVersion: "0.12.0"
description: Named templates that put the onceward sidecar into a chart of your own.
kubeVersion: ">=1.28.0-0"
keywords:
  - idempotency
  - ordering
  - sidecar
  - grpc
maintainers:
  - name: onceward
annotations:
  artifacthub.io/license: Apache-2.0
  artifacthub.io/category: integration-delivery
  artifacthub.io/prerelease: "true"
  artifacthub.io/changes: |
    - kind: added
      description: Named templates of the sidecar, its volumes, and what the app's containers need
