{{- if .Values.shared.enabled }}
{{- $shared := .Values.shared }}
{{- $name := include "onceward.fullname" . }}
{{- $given := include "onceward.sidecar" . | fromYaml }}
{{- $embedded := include "onceward.v1.isEmbedded" $given }}
{{- if and $embedded (gt (int $shared.replicas) 1) }}
{{- fail "onceward: shared.replicas above 1 needs a store that they share: set sidecar.store.url or sidecar.store.secret.name to PostgreSQL or Redis, or shared.replicas to 1" }}
{{- end }}
{{- $context := include "onceward.shared" . | fromYaml }}
{{- $volumeNames := list "onceward-data" }}
{{- range include "onceward.v1.volumes" $context | fromYamlArray }}{{ $volumeNames = append $volumeNames .name }}{{ end }}
{{- range $context.onceward.extraVolumeMounts }}
{{- if not (has .name $volumeNames) }}
{{- fail (printf "onceward: the shared deployment has no volume %s for sidecar.extraVolumeMounts: add it to sidecar.extraVolumes" .name) }}
{{- end }}
{{- end }}
{{- if and $shared.service.headless (ne ($shared.service.type | default "ClusterIP") "ClusterIP") }}
{{- fail "onceward: shared.service.headless needs shared.service.type ClusterIP" }}
{{- end }}
{{- if include "onceward.v1.isOpen" $context }}
{{- fail "onceward: every pod could read and delete the shared deployment's records. Set shared.access.secret, or sidecar.settings.open_access to true if your own policy admits only trusted callers. Or set networkPolicy.enabled and networkPolicy.from, which also limits outgoing connections: first list the ports of your store and targets under sidecar.egress." }}
{{- end }}
{{- include "onceward.v1.checkFiles" $context }}
{{- include "onceward.v1.checkChoices" (dict "context" $context "prefix" "shared.config.file" "file" ($shared.config).file) }}
{{- $container := include "onceward.v1.base" $context | fromYaml }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    app.kubernetes.io/component: shared
  {{- with $shared.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $shared.service.type | default "ClusterIP" }}
  {{- if $shared.service.headless }}
  clusterIP: None
  {{- end }}
  selector:
    {{- include "onceward.selector" . | nindent 4 }}
    app.kubernetes.io/component: shared
  ports:
    - name: grpc
      port: {{ int $shared.service.port }}
      targetPort: grpc
      appProtocol: {{ ternary "https" "kubernetes.io/h2c" (eq (include "onceward.v1.isTls" $context) "true") }}
      protocol: TCP
---
apiVersion: apps/v1
kind: {{ ternary "StatefulSet" "Deployment" (eq $embedded "true") }}
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    app.kubernetes.io/component: shared
spec:
  replicas: {{ int $shared.replicas }}
  {{- if $embedded }}
  serviceName: {{ $name }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "onceward.selector" . | nindent 6 }}
      app.kubernetes.io/component: shared
  template:
    metadata:
      labels:
        {{- include "onceward.labels" . | nindent 8 }}
        app.kubernetes.io/component: shared
        onceward.dev/inject: disabled
        {{- with $shared.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- $annotations := deepCopy ($shared.podAnnotations | default dict) }}
      {{- with ($shared.config).file }}
      {{- /* Not every setting is reloaded. */}}
      {{- $_ := set $annotations "checksum/config" (toYaml . | sha256sum) }}
      {{- end }}
      {{- with $annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      {{- include "onceward.placement" (dict "root" . "workload" $shared) | nindent 6 }}
      securityContext:
        runAsNonRoot: true
        {{- with include "onceward.v1.user" $given }}
        fsGroup: {{ . }}
        {{- end }}
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: {{ add (int ($shared.stopSeconds | default 20)) (int $shared.drainSeconds) }}
      containers:
        - {{ include "onceward.v1.toYaml" $container | nindent 10 | trim }}
          {{- if gt (int $shared.drainSeconds) 0 }}
          {{- include "onceward.preStop" (dict "root" . "seconds" $shared.drainSeconds) | nindent 10 }}
          {{- end }}
      {{- with include "onceward.v1.sidecarVolumes" $context | trim }}
      volumes:
        {{- . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "onceward.selector" . | nindent 14 }}
              app.kubernetes.io/component: shared
  {{- if $embedded }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: onceward-data
      spec:
        accessModes:
          - ReadWriteOnce
        {{- with ($shared.persistence).storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ ($shared.persistence).size | default "8Gi" | quote }}
  {{- end }}
{{- if gt (int $shared.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    app.kubernetes.io/component: shared
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "onceward.selector" . | nindent 6 }}
      app.kubernetes.io/component: shared
{{- end }}
{{- end }}
