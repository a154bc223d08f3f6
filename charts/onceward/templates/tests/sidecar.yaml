{{- if .Values.tests.enabled }}
{{- $given := include "onceward.sidecar" . | fromYaml }}
{{- /* Health checks need no credential, so the application's Secrets need not exist in this namespace. */}}
{{- $_ := set $given.onceward "caller" (pick ($given.onceward.caller | default dict) "caSecret") }}
{{- $image := include "onceward.v1.image" $given }}
{{- $program := $given.onceward.image.program }}
{{- if and (ne .Values.mode "none") (include "onceward.v1.isNative" $given) }}
---
# A pod with the sidecar as pods get it here: does it start, and does it reach its store?
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "onceward.fullname" . }}-test-sidecar
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    {{- include "onceward.ownPodLabels" . | nindent 4 }}
  annotations:
    {{- include "onceward.ownPodAnnotations" . | nindent 4 }}
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  automountServiceAccountToken: false
  restartPolicy: Never
  {{- include "onceward.testPlacement" . | nindent 2 }}
  securityContext:
    runAsNonRoot: true
    seccompProfile:
      type: RuntimeDefault
  initContainers:
    - {{ include "onceward.v1.sidecar" $given | nindent 6 | trim }}
  containers:
    - name: check
      image: {{ $image | quote }}
      imagePullPolicy: {{ $given.onceward.image.pullPolicy }}
      args:
        - wait
        - --for
        - 60s
      env:
        {{- include "onceward.v1.appEnv" $given | nindent 8 }}
      resources:
        {{- toYaml $given.onceward.resources | nindent 8 }}
      securityContext:
        {{- include "onceward.v1.securityContext" $given | nindent 8 }}
      {{- with include "onceward.v1.appVolumeMounts" $given | trim }}
      volumeMounts:
        {{- . | nindent 8 }}
      {{- end }}
  {{- with include "onceward.v1.volumes" $given | trim }}
  volumes:
    {{- . | nindent 4 }}
  {{- end }}
{{- end }}
{{- if .Values.shared.enabled }}
{{- $shared := include "onceward.shared" . | fromYaml }}
---
# Does the service answer, and does it reach its store?
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "onceward.fullname" . }}-test-shared
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    {{- include "onceward.ownPodLabels" . | nindent 4 }}
  annotations:
    {{- include "onceward.ownPodAnnotations" . | nindent 4 }}
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  automountServiceAccountToken: false
  restartPolicy: Never
  {{- include "onceward.testPlacement" . | nindent 2 }}
  securityContext:
    runAsNonRoot: true
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: check
      image: {{ $image | quote }}
      imagePullPolicy: {{ $given.onceward.image.pullPolicy }}
      args:
        - check
        - --timeout
        - 30s
        - --address
        - {{ include "onceward.sharedAddress" . }}
      resources:
        {{- toYaml $given.onceward.resources | nindent 8 }}
      securityContext:
        {{- include "onceward.v1.securityContext" $given | nindent 8 }}
      {{- with include "onceward.v1.files" (list $shared "hook" "env") }}
      env:
        {{- . | nindent 8 }}
      volumeMounts:
        {{- include "onceward.v1.files" (list $shared "hook" "volumeMounts") | nindent 8 }}
  volumes:
    {{- include "onceward.v1.files" (list $shared "hook" "volumes") | nindent 4 }}
      {{- end }}
{{- end }}
{{- end }}
