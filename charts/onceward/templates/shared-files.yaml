{{- if .Values.shared.enabled }}
{{- $name := include "onceward.fullname" . }}
{{- with (.Values.shared.config).file }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "onceward.labels" $ | nindent 4 }}
    app.kubernetes.io/component: shared
data:
  onceward.yaml: |
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- with (.Values.shared.tls).issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "onceward.labels" $ | nindent 4 }}
    app.kubernetes.io/component: shared
spec:
  secretName: {{ include "onceward.sharedTlsSecret" $ | quote }}
  dnsNames:
    - {{ $name }}.{{ $.Release.Namespace }}.svc
    - {{ $name }}.{{ $.Release.Namespace }}.svc.cluster.local
    - {{ $name }}.{{ $.Release.Namespace }}
    - {{ $name }}
    # For `kubectl port-forward` and `kubectl exec`.
    - localhost
    {{- range $.Values.shared.tls.dnsNames }}
    - {{ . | quote }}
    {{- end }}
  issuerRef:
    {{- toYaml . | nindent 4 }}
  privateKey:
    rotationPolicy: Always
{{- end }}
{{- end }}
