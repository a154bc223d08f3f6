{{- if .Values.networkPolicy.enabled }}
{{- $policy := .Values.networkPolicy }}
{{- if eq .Values.mode "webhook" }}
{{- $injector := include "onceward.sidecar" . | fromYaml }}
---
# The API server calls from outside of the pods' network, so nobody is kept from the webhook. It calls no store itself.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "onceward.injector" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "onceward.selector" . | nindent 6 }}
      app.kubernetes.io/component: injector
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - ports:
        - port: https
          protocol: TCP
    - ports:
        - port: onceward-ops
          protocol: TCP
      {{- with $policy.monitoringFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
  egress:
    {{- $_ := set $injector.onceward "egress" (pick ($injector.onceward.egress | default dict) "otlp" "otlpPorts") }}
    {{- $_ := set $injector.onceward.store "url" "" }}
    {{- include "onceward.v1.egress" $injector | nindent 4 }}
{{- end }}
{{- if .Values.shared.enabled }}
{{- if and ((.Values.shared.config).file).targets (not (.Values.sidecar.egress).targetPorts) }}
{{- fail "onceward: the NetworkPolicy would block deliveries to the targets in shared.config.file: list their ports in sidecar.egress.targetPorts" }}
{{- end }}
{{- if and ((.Values.shared.config).file).outbox (not (.Values.sidecar.egress).postgresPorts) }}
{{- fail "onceward: the NetworkPolicy must allow the database of the outbox in shared.config.file: list its port in sidecar.egress.postgresPorts" }}
{{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "onceward.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    app.kubernetes.io/component: shared
spec:
  podSelector:
    matchLabels:
      {{- include "onceward.selector" . | nindent 6 }}
      app.kubernetes.io/component: shared
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - ports:
        - port: grpc
          protocol: TCP
      from:
        {{- if $policy.from }}
        {{- toYaml $policy.from | nindent 8 }}
        {{- if .Values.tests.enabled }}
        # `helm test`
        - podSelector:
            matchLabels:
              {{- include "onceward.selector" . | nindent 14 }}
        {{- end }}
        {{- else }}
        - namespaceSelector: {}
        {{- end }}
    - ports:
        - port: onceward-ops
          protocol: TCP
      {{- with $policy.monitoringFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
  egress:
    {{- include "onceward.v1.egress" (include "onceward.sidecar" . | fromYaml) | nindent 4 }}
{{- end }}
{{- end }}
