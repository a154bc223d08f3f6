{{/* Settings of the sidecar, as environment variables. */}}
{{- define "onceward.v1.env" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- include "onceward.v1.completeEnv" (dict "env" (include "onceward.v1.settings" .) "envFrom" $o.envFrom) -}}
{{- end -}}

{{/*
Takes a dict with a container's "env" as YAML and its "envFrom", and returns its final `env`. The pod's name and namespace become
OpenTelemetry resource attributes, ahead of the user's own. Of entries with the same name only the last remains,
because server-side apply rejects duplicates; in its value, $(NAME) still stands for the earlier value.
*/}}
{{- define "onceward.v1.completeEnv" -}}
{{- $pod := list -}}
{{- range $name, $path := dict "K8S_NAMESPACE_NAME" "metadata.namespace" "K8S_POD_NAME" "metadata.name" -}}
{{- $pod = append $pod (dict "name" $name "valueFrom" (dict "fieldRef" (dict "fieldPath" $path))) -}}
{{- end -}}
{{- $env := list -}}
{{- /* toYaml drops the final newline, which may be part of the last value. */ -}}
{{- range $entry := concat $pod (printf "%s\n" .env | fromYamlArray) -}}
  {{- if not (kindIs "invalid" $entry.value) -}}{{- $_ := set $entry "value" (include "onceward.v1.text" $entry.value) -}}{{- end -}}
  {{- $others := list -}}
  {{- range $env -}}
    {{- if ne .name $entry.name -}}{{- $others = append $others . -}}
    {{- else if and .value $entry.value -}}{{- $_ := set $entry "value" (replace (printf "$(%s)" .name) .value $entry.value) -}}
    {{- end -}}
  {{- end -}}
  {{- $env = append $others $entry -}}
{{- end -}}
{{- $name := "OTEL_RESOURCE_ATTRIBUTES" -}}
{{- $own := ternary (printf ",$(%s)" $name) "" (not (empty .envFrom)) -}}
{{- range $env -}}
  {{- if eq .name $name -}}
    {{- $_ := set . "name" "OWN_RESOURCE_ATTRIBUTES" -}}
    {{- $own = ",$(OWN_RESOURCE_ATTRIBUTES)" -}}
  {{- end -}}
{{- end -}}
{{- $value := printf "k8s.pod.name=$(K8S_POD_NAME),k8s.namespace.name=$(K8S_NAMESPACE_NAME)%s" $own -}}
{{- include "onceward.v1.toYaml" (append $env (dict "name" $name "value" $value)) -}}
{{- end -}}

{{/* `toYaml` leaves a key id such as 1234e567 unquoted, which parsers outside Go read as infinity. */}}
{{- define "onceward.v1.toYaml" -}}
{{- regexReplaceAll "(name: ONCEWARD_ENCRYPTION_KEY_ID\\s+value: )(\\w+)" (toYaml .) "${1}\"${2}\"" -}}
{{- end -}}

{{/* A scalar as text. Helm reads every number as a float, which `toString` may write with an exponent. */}}
{{- define "onceward.v1.text" -}}
{{- ternary (toJson .) (toString .) (kindIs "float64" .) -}}
{{- end -}}

{{- define "onceward.v1.settings" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
- name: ONCEWARD_LISTEN
  value: {{ include "onceward.v1.listen" . | quote }}
{{- if eq $o.transport "uds" }}
- name: ONCEWARD_SOCKET_MODE
  value: "666"
{{- end }}
- name: ONCEWARD_OPS_LISTEN
  value: {{ printf "%s:%d" $o.opsHost (int $o.ports.ops) | quote }}
- name: ONCEWARD_STORE
{{- if $o.store.secret.name }}
  valueFrom:
    secretKeyRef:
      name: {{ $o.store.secret.name | quote }}
      key: {{ $o.store.secret.key | quote }}
{{- else }}
  value: {{ $o.store.url | default "embedded:/var/lib/onceward/store" | quote }}
{{- end }}
{{- range $name, $value := include "onceward.v1.storeEnv" . | fromYaml }}
- name: {{ $name }}
  value: {{ $value | quote }}
{{- end }}
- name: ONCEWARD_LOG_LEVEL
  value: {{ $o.logLevel | quote }}
{{- if $o.failOpen }}
- name: ONCEWARD_FAIL_OPEN
  value: "true"
{{- end }}
{{- with include "onceward.v1.guardPort" . }}
- name: ONCEWARD_HTTP_LISTEN
  value: {{ printf "[::]:%s" . | quote }}
- name: ONCEWARD_HTTP_UPSTREAM
  value: {{ printf "127.0.0.1:%d" (int $o.guardedPort) | quote }}
{{- end }}
{{- if and ($o.observations).enabled (not ($o.settings).http_observations) }}
{{- /* Each sidecar needs its own file, also on a volume that replicas share. */}}
- name: OBSERVED_POD
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: ONCEWARD_HTTP_OBSERVATIONS
  value: /var/log/onceward/$(OBSERVED_POD).log
{{- end }}
{{- with include "onceward.v1.files" (list . "sidecar" "env") }}
{{ . }}
{{- end }}
{{- range $name, $value := $o.settings }}
- name: ONCEWARD_{{ upper $name }}
  value: {{ include "onceward.v1.text" $value | quote }}
{{- end }}
{{- /* The same rule as heapFlags in src/injector/resources.ts. */}}
{{- $semiMiB := 2 }}
{{- range list 4 8 16 32 }}
{{- if le (mul . 10) (int64 $o.heapMiB) }}{{ $semiMiB = . }}{{ end }}
{{- end }}
- name: NODE_OPTIONS
  value: "--max-semi-space-size={{ $semiMiB }} --max-old-space-size={{ int $o.heapMiB }}"
{{- with $o.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- if include "onceward.v1.isEphemeral" . }}
- name: {{ if $o.store.acknowledgeEventLoss }}ONCEWARD_EVENT_LOSS_ACKNOWLEDGED{{ else }}ONCEWARD_EPHEMERAL_STORE{{ end }}
  value: "true"
{{- end }}
{{- end -}}

{{/* What the "restricted" Pod Security Standard asks of a container, and a root file system that stays as it was. */}}
{{- define "onceward.v1.securityContext" -}}
runAsNonRoot: true
{{- with include "onceward.v1.user" . }}
runAsUser: {{ . }}
runAsGroup: {{ . }}
{{- end }}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop:
    - ALL
seccompProfile:
  type: RuntimeDefault
{{- end -}}

{{/*
Liveness ignores the store, because a restart cannot fix it. The sidecar's readiness is also the pod's, so by default it
needs the store only once.
*/}}
{{- define "onceward.v1.probes" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- $readiness := $o.readiness -}}
{{- if eq $readiness "auto" -}}{{- $readiness = ternary "process" "startup" $o.failOpen -}}{{- end -}}
startupProbe:
  httpGet:
    path: /livez
    port: onceward-ops
  periodSeconds: 1
  timeoutSeconds: 1
  failureThreshold: {{ int $o.startupSeconds }}
livenessProbe:
  httpGet:
    path: /livez
    port: onceward-ops
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet:
    path: {{ get (dict "store" "/readyz" "startup" "/readyz?mode=startup") (toString $readiness) | default "/livez" }}
    port: onceward-ops
  periodSeconds: 5
  timeoutSeconds: 3
  failureThreshold: 3
{{- end -}}

{{- define "onceward.v1.volumeMounts" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if eq $o.transport "uds" }}
- name: onceward-run
  mountPath: /run/onceward
{{- end }}
{{- if include "onceward.v1.isEmbedded" . }}
- name: {{ $o.store.data.volume | default "onceward-data" | quote }}
  mountPath: /var/lib/onceward
{{- end }}
{{- if ($o.observations).enabled }}
- name: {{ $o.observations.volume | default "onceward-observations" | quote }}
  mountPath: /var/log/onceward
{{- end }}
{{- with include "onceward.v1.files" (list . "sidecar" "volumeMounts") }}
{{ . }}
{{- end }}
{{- with $o.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "onceward.v1.base" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
name: onceward
image: {{ include "onceward.v1.image" . | quote }}
imagePullPolicy: {{ $o.image.pullPolicy }}
args:
  - serve
env:
  {{- include "onceward.v1.env" . | nindent 2 }}
{{- with $o.envFrom }}
envFrom:
  {{- toYaml . | nindent 2 }}
{{- end }}
ports:
  {{- if not (or (eq $o.transport "uds") (has $o.apiHost (list "127.0.0.1" "localhost" "[::1]"))) }}
  - name: grpc
    containerPort: {{ int $o.ports.api }}
    protocol: TCP
  {{- end }}
  - name: onceward-ops
    containerPort: {{ int $o.ports.ops }}
    protocol: TCP
{{ include "onceward.v1.probes" . }}
resources:
  {{- toYaml ($o.resources | default dict) | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  {{- include "onceward.v1.securityContext" . | nindent 2 }}
{{- with include "onceward.v1.volumeMounts" . | trim }}
volumeMounts:
  {{- . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The postStart hook and an operator's `kubectl exec` call the sidecar from its own container, so they need the CA. */}}
{{- define "onceward.v1.baseWithCa" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- range $field, $value := dict "env" "extraEnv" "volumeMounts" "extraVolumeMounts" -}}
{{- with include "onceward.v1.files" (list $ "hook" $field) -}}
{{- $_ := set $o $value (concat (fromYamlArray .) (get $o $value | default list)) -}}
{{- end -}}
{{- end -}}
{{ include "onceward.v1.base" (dict "onceward" $o "Capabilities" .Capabilities) }}
{{- end -}}

{{/* One container: an init container that keeps running. It starts before the app and ends after it. */}}
{{- define "onceward.v1.sidecar" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{ include "onceward.v1.baseWithCa" . }}
restartPolicy: Always
{{- if $o.guardedPort }}
lifecycle:
  preStop:
    exec:
      command:
        - {{ first $o.image.program | quote }}
        - -e
        - {{ include "onceward.v1.leave" . | quote }}
{{- end }}
{{- end -}}

{{/* A script for Node that starts the sidecar's Leaving phase. src/injector/hooks.ts has the same, and explains it. */}}
{{- define "onceward.v1.leave" -}}
try { for (const pid of fs.readdirSync('/proc')) try { if (fs.readlinkSync('/proc/' + pid + '/ns/mnt') === fs.readlinkSync('/proc/self/ns/mnt') && fs.readFileSync('/proc/' + pid + '/environ', 'utf8').includes('K8S_POD_NAME=' + process.env.K8S_POD_NAME)) process.kill(Number(pid), 'SIGWINCH') } catch {} } catch {}
{{- end -}}

{{/*
One container for clusters without native sidecars. Put it first: the next container is started when its postStart hook
has ended, which is when the sidecar is ready. At the end it outlives the app's own drain by a pause.
*/}}
{{- define "onceward.v1.legacySidecar" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{ include "onceward.v1.baseWithCa" . }}
lifecycle:
  postStart:
    exec:
      command:
        {{- toYaml $o.image.program | nindent 8 }}
        - wait
        - --address
        - {{ include "onceward.v1.address" . | quote }}
        - --for
        - {{ printf "%ds" (int $o.startupSeconds) | quote }}
        - --live
  preStop:
    exec:
      command:
        - {{ first $o.image.program | quote }}
        - -e
        {{- $script := printf "setTimeout(() => {}, %d)" (mul 1000 (int $o.legacyDrainSeconds)) }}
        {{- if $o.guardedPort }}{{ $script = printf "%s; %s" $script (include "onceward.v1.leave" .) }}{{ end }}
        - {{ $script | quote }}
{{- end -}}
