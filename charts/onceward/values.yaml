# The values are documented in README.md, which is generated from values.schema.json.
mode: webhook

excludedNamespaces: []

oneEnvironment: false

# Accepts every onceward-lib value. Applies to all injected pods.
sidecar: {}

injector:
  replicas: 2
  port: 10250
  opsPort: 7601
  failurePolicy: Fail
  timeoutSeconds: 5
  webhookLabels: {}
  webhookAnnotations: {}
  namespaceOptIn:
    enabled: true
    failurePolicy: Ignore
  logLevel: info
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
  certificate:
    source: helm
    days: 3650
    existingSecret:
      name: ""
      caBundle: ""
      injectCa: false
    issuerRef: {}
  resources:
    requests:
      cpu: 25m
      memory: 96Mi
    limits:
      memory: 256Mi
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  imagePullSecrets: []

policy:
  failurePolicy: Fail
  namespaceOptIn: true
  guard: true

shared:
  enabled: false
  replicas: 2
  service:
    type: ClusterIP
    headless: false
    port: 7600
    annotations: {}
  persistence:
    size: 8Gi
    storageClass: ""
  tls:
    secret: ""
    issuerRef: {}
    dnsNames: []
    caSecret: ""
    clientCaSecret: ""
  access:
    secret: ""
  encryption:
    secret: ""
    keyId: ""
  config:
    file: {}
    configMaps: []
    secrets: []
  drainSeconds: 5
  stopSeconds: 20
  connectionAgeMax: 5m
  resources: {}
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  imagePullSecrets: []

monitoring:
  podMonitor:
    enabled: false
    interval: 30s
    labels: {}
  rules:
    enabled: false
    runbookUrl: ""
    labels: {}
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"

networkPolicy:
  enabled: false
  from: []
  monitoringFrom: []

tests:
  enabled: true
