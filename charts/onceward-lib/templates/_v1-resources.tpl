{{/* A Kubernetes quantity in thousandths, as a float. */}}
{{- define "onceward.v1.amount" -}}
{{- $text := include "onceward.v1.text" . -}}
{{- $unit := regexFind "[numkKMGTPE]i?$" $text -}}
{{- $scales := dict "n" 1e-6 "u" 1e-3 "m" 1 "" 1e3 "k" 1e6 "M" 1e9 "G" 1e12 "T" 1e15 "P" 1e18 "E" 1e21 -}}
{{- $scale := 1e3 -}}
{{- range list "Ki" "Mi" "Gi" "Ti" "Pi" "Ei" -}}{{- $scale = mulf $scale 1024 -}}{{- $_ := set $scales . $scale -}}{{- end -}}
{{- mulf (trimSuffix $unit $text) (get $scales $unit) -}}
{{- end -}}

{{/* "true" if these resources allow the Guaranteed QoS class. */}}
{{- define "onceward.v1.isGuaranteed" -}}
{{- $equal := 0 -}}
{{- range $kind, $limit := pick (.limits | default dict) "cpu" "memory" -}}
{{- $request := dig "requests" $kind $limit $ -}}
{{- if eq (include "onceward.v1.amount" $request) (include "onceward.v1.amount" $limit) -}}{{- $equal = add1 $equal -}}{{- end -}}
{{- end -}}
{{- if eq (int $equal) 2 -}}true{{- end -}}
{{- end -}}

{{/*
Takes the values, and doubles their memory limit and heap if both are unset, which values.yaml marks by their spelling.
A limit that is set may be sized for bodies, and a larger heap would overflow it. The user's NODE_OPTIONS may set the
heap. A request that equals the smaller limit stays equal to it, so that the pod's QoS class and reservation are kept:
without a request, Kubernetes uses the limit.
*/}}
{{- define "onceward.v1.resolveMemory" -}}
{{- $isHeapUnset := or (kindIs "string" .heapMiB) (kindIs "invalid" .heapMiB) -}}
{{- if $isHeapUnset -}}{{- $_ := set . "heapMiB" 160 -}}{{- end -}}
{{- if eq (toString ((.resources).limits).memory) "256.0Mi" -}}
  {{- /* The original belongs to the caller's .Values. */ -}}
  {{- $_ := set . "resources" (deepCopy .resources) -}}
  {{- $_ := set .resources.limits "memory" "256Mi" -}}
  {{- range .extraEnv -}}{{- if eq (toString .name) "NODE_OPTIONS" -}}{{- $isHeapUnset = false -}}{{- end -}}{{- end -}}
  {{- $request := include "onceward.v1.amount" ((.resources.requests).memory | default "256Mi") -}}
  {{- if and $isHeapUnset (ne $request (include "onceward.v1.amount" "256Mi")) -}}
    {{- $_ := set .resources.limits "memory" "512Mi" -}}
    {{- $_ := set . "heapMiB" 320 -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Rejects resources with which no pod is valid. Takes (list <name of the value> <resources>). */}}
{{- define "onceward.v1.checkResources" -}}
{{- $resources := index . 1 | default dict -}}
{{- range $kind, $request := $resources.requests -}}
  {{- $limit := get ($resources.limits | default dict) $kind -}}
  {{- $hasLimit := hasKey ($resources.limits | default dict) $kind -}}
  {{- $excess := subf (include "onceward.v1.amount" $request) (include "onceward.v1.amount" ($limit | default 0)) -}}
  {{- if and $hasLimit (gt $excess 0.0) -}}
    {{- fail (printf "onceward: %s.requests.%s (%v) exceeds its limit (%v): lower the request or raise the limit" (first $) $kind $request $limit) -}}
  {{- else if and (regexMatch "^hugepages-|/" $kind) (or (not $hasLimit) (ne $excess 0.0)) -}}
    {{- fail (printf "onceward: %s.requests.%s needs an equal limit, because Kubernetes cannot overcommit it" (first $) $kind) -}}
  {{- end -}}
{{- end -}}
{{- range $kind, $limit := $resources.limits -}}
  {{- $units := divf (include "onceward.v1.amount" $limit) 1000 -}}
  {{- if and (contains "/" $kind) (ne $units (floor $units)) -}}
    {{- fail (printf "onceward: %s.limits.%s (%v) must be a whole number" (first $) $kind $limit) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
