{{- include "onceward.check" . }}
{{- if eq .Values.mode "webhook" }}
{{- $name := include "onceward.injector" . }}
{{- $sidecar := include "onceward.sidecar" . | fromYaml }}
{{- $injector := .Values.injector }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "onceward.selector" . | nindent 4 }}
    app.kubernetes.io/component: injector
  ports:
    - name: https
      port: 443
      targetPort: https
      protocol: TCP
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
    app.kubernetes.io/component: injector
spec:
  replicas: {{ int $injector.replicas }}
  {{- /*
  A slower rollout would serve a replaced certificate for longer. So upgrades have no delay, and neither does
  `helm template` if it generates a certificate on every run. Its lookups return nothing.
  */}}
  {{- $isLive := lookup "admissionregistration.k8s.io/v1" "MutatingWebhookConfiguration" "" "" }}
  {{- if and .Release.IsInstall (or $isLive (ne $injector.certificate.source "helm")) }}
  # Gives kube-proxy time to route the new Service. Until then, labeled pods are rejected.
  minReadySeconds: 5
  {{- end }}
  selector:
    matchLabels:
      {{- include "onceward.selector" . | nindent 6 }}
      app.kubernetes.io/component: injector
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        {{- include "onceward.labels" . | nindent 8 }}
        app.kubernetes.io/component: injector
        {{- include "onceward.ownPodLabels" . | nindent 8 }}
        {{- with $injector.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/template: {{ include "onceward.template" . | sha256sum }}
        {{- if eq $injector.certificate.source "helm" }}
        checksum/certificate: {{ (include "onceward.helmCertificate" . | fromYaml).cert | sha256sum | quote }}
        {{- end }}
        {{- include "onceward.ownPodAnnotations" . | nindent 8 }}
        {{- with $injector.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      automountServiceAccountToken: false
      {{- include "onceward.placement" (dict "root" . "workload" $injector) | nindent 6 }}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: injector
          image: {{ include "onceward.v1.image" $sidecar | quote }}
          imagePullPolicy: {{ $sidecar.onceward.image.pullPolicy }}
          args:
            - inject
          env:
            {{- include "onceward.v1.completeEnv" (dict "env" (include "onceward.injectorEnv" $injector)) | nindent 12 }}
          {{- include "onceward.preStop" (dict "root" . "seconds" 5) | nindent 10 }}
          ports:
            - name: https
              containerPort: {{ int $injector.port }}
              protocol: TCP
            - name: onceward-ops
              containerPort: {{ int $injector.opsPort }}
              protocol: TCP
          startupProbe:
            httpGet:
              path: /livez
              port: onceward-ops
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /livez
              port: onceward-ops
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: onceward-ops
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            {{- toYaml $injector.resources | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            {{- include "onceward.v1.securityContext" $sidecar | nindent 12 }}
          volumeMounts:
            - name: template
              mountPath: /etc/onceward/template
              readOnly: true
            - name: tls
              mountPath: /etc/onceward/tls
              readOnly: true
            {{- with $injector.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: template
          configMap:
            name: {{ $name }}
        - name: tls
          secret:
            secretName: {{ include "onceward.certificateSecret" . | quote }}
        {{- with $injector.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "onceward.selector" . | nindent 14 }}
              app.kubernetes.io/component: injector
{{- if gt (int $injector.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "onceward.selector" . | nindent 6 }}
      app.kubernetes.io/component: injector
{{- end }}
{{- end }}
