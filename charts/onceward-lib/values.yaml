# The values are documented in README.md, which is generated from values.schema.json.
image:
  repository: ""
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  program:
    - /nodejs/bin/node
    - /app/onceward.mjs
imagePullSecrets: []

nativeSidecar: auto
transport: tcp
guardedPort: 0
observations:
  enabled: false
  volume: ""
  sizeLimit: 1Gi

store:
  url: ""
  secret:
    name: ""
    key: store
  durability: ""
  format: 0
  tombstones: ""
  acknowledgePerPodScope: false
  acknowledgeEventLoss: false
  data:
    volume: ""
    sizeLimit: 1Gi
redis:
  passwordSecret: ""
  caSecret: ""
  certificateSecret: ""
  sentinelUsername: ""
  sentinelPasswordSecret: ""
  addressMap: {}
postgres:
  passwordSecret: ""
  caSecret: ""
  certificateSecret: ""

replicas: 0

tls:
  secret: ""
  clientCaSecret: ""
access:
  secret: ""
encryption:
  secret: ""
  keyId: ""
caller:
  tokenSecret: ""
  caSecret: ""
  certificateSecret: ""
config:
  configMaps: []
  secrets: []

failOpen: false
readiness: auto
logLevel: info
settings: {}
extraEnv: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []

ports:
  api: 7600
  ops: 7601
  guard: 7603
apiHost: 127.0.0.1
opsHost: "[::]"

runAsUser: auto
resources:
  requests:
    cpu: 25m
    memory: 128Mi
  limits:
    # If you set neither this nor heapMiB, both are doubled, to 512Mi and 320. See "Memory sizing" in README.md.
    # The unusual spelling marks them as unset.
    memory: 256.0Mi
# Write your own value without quotes.
heapMiB: "+160"

startupSeconds: 120
legacyDrainSeconds: 5

egress:
  redis: []
  redisPorts:
    - 6379
  postgres: []
  postgresPorts: []
  otlp: []
  otlpPorts:
    - 4317
    - 4318
  targets: []
  targetPorts: []
