{{- $monitoring := .Values.monitoring | default (dict "podMonitor" dict "rules" dict) }}
{{- if $monitoring.podMonitor.enabled }}
{{- if ne .Values.mode "none" }}
---
# Sidecars, wherever they are. Those that are init containers are found by the name of their port.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "onceward.fullname" . }}-sidecars
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    {{- with $monitoring.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector:
    any: true
  selector:
    matchLabels:
      {{- include "onceward.v1.podLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: onceward-ops
      path: /metrics
      interval: {{ $monitoring.podMonitor.interval }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "onceward.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    {{- with $monitoring.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "onceward.selector" . | nindent 6 }}
    matchExpressions:
      - key: app.kubernetes.io/component
        operator: In
        values:
          - injector
          - shared
  podMetricsEndpoints:
    - port: onceward-ops
      path: /metrics
      interval: {{ $monitoring.podMonitor.interval }}
{{- end }}
{{- if $monitoring.rules.enabled }}
{{- $groups := list }}
{{- $published := "https://github.com/onceward/onceward/blob/main/docs/runbook.md" }}
{{- $runbook := $monitoring.rules.runbookUrl | default $published }}
{{- range $path, $_ := .Files.Glob "files/*rules.yaml" }}
{{- /* Where there is no injector, its absence is nobody's trouble. */}}
{{- if or (eq $.Values.mode "webhook") (ne (base $path) "injector-rules.yaml") }}
{{- $groups = concat $groups ($.Files.Get $path | replace "RELEASE_NAMESPACE" (quote $.Release.Namespace) | replace $published $runbook | fromYaml).groups }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "onceward.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    {{- with $monitoring.rules.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
{{- if ($monitoring.dashboard).enabled }}
{{- $dashboards := .Files.Glob "files/*dashboard.json" }}
{{- if not $dashboards }}
{{- fail "onceward: this version of the chart has no dashboard: set monitoring.dashboard.enabled to false" }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "onceward.fullname" . }}-dashboard
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    {{- with $monitoring.dashboard.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  {{- range $path, $content := $dashboards }}
  {{ base $path }}: |
    {{- $content | toString | nindent 4 }}
  {{- end }}
{{- end }}
