apiVersion: v2
name: onceward
type: application
version: 0.12.0
appVersion: "0.12.0"
description: Injects the onceward sidecar into labelled pods, and optionally runs onceward as a shared service.
kubeVersion: ">=1.28.0-0"
dependencies:
  - name: onceward-lib
    version: 0.12.0
    repository: file://../onceward-lib
    alias: sidecar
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
      description: Injection by a webhook or by a MutatingAdmissionPolicy, and a shared deployment
