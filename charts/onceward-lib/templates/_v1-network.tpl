{{/*
Where the guard listens; empty where nothing is guarded. Under the name of the app's port it leads Services to the guard.
*/}}
{{- define "onceward.v1.guardPort" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if $o.guardedPort -}}{{ $o.ports.guard | default 7603 | int }}{{- end -}}
{{- end -}}

{{/*
Entries for the egress of a NetworkPolicy of the pod: DNS, the store, the collector and inbox targets. A policy looks at the port
of the pod that answers, not at that of its service: OpenShift's DNS has another.
*/}}
{{- define "onceward.v1.egress" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
- ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP
    {{- if include "onceward.v1.isOpenShift" . }}
    - port: 5353
      protocol: UDP
    - port: 5353
      protocol: TCP
    {{- end }}
{{- $postgresPorts := include "onceward.v1.postgresPorts" . | splitList " " | compact }}
{{- range $name := list "redis" "postgres" "otlp" "target" }}
{{- $all := get ($o.egress | default dict) (printf "%sPorts" $name) | default list | toStrings }}
{{- if and (eq $name "redis") (or $postgresPorts (include "onceward.v1.isEmbedded" $)) }}
{{- $all = list }}
{{- else if and (eq $name "redis") $all }}
{{- $all = concat $all (include "onceward.v1.redisPorts" $ | splitList " " | compact) | uniq }}
{{- else if eq $name "postgres" }}
{{- $all = concat $all $postgresPorts | uniq }}
{{- end }}
{{- if $all }}
- ports:
    {{- range $all }}
    - port: {{ int . }}
      protocol: TCP
    {{- end }}
  {{- with get ($o.egress | default dict) (ternary "targets" $name (eq $name "target")) }}
  to:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
{{- end -}}
