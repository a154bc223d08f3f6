{{/*
Rejects a sidecar that would not start for lack of a choice: see src/config/required-choices.ts. Takes a dict with the
library's "context", the "prefix" of the settings in the message, and the settings "file" if the values contain it.
Any other settings file, and `envFrom`, may make the choices, so the sidecar checks those itself.
*/}}
{{- define "onceward.v1.checkChoices" -}}
{{- $o := include "onceward.v1.values" .context | fromYaml -}}
{{- $v := include "onceward.v1.variables" .context | fromYaml -}}
{{- $file := .file | default dict -}}
{{- $isShared := not (hasPrefix "embedded:" ($v.ONCEWARD_STORE | default "")) -}}
{{- $names := list -}}
{{- $advice := list -}}
{{- if not (or $o.envFrom (and $v.ONCEWARD_CONFIG (not $file))) -}}
  {{- $needs := dict -}}
  {{- if or $v.ONCEWARD_HTTP_UPSTREAM $file.http_upstream -}}
    {{- $needs = include "onceward.v1.routeNeeds" (($file.http).routes | default list) | fromYaml -}}
  {{- end -}}
  {{- range $file.webhooks -}}{{- if not .namespace -}}{{- $_ := set $needs "http_namespace" true -}}{{- end -}}{{- end -}}
  {{- if not $isShared -}}{{- $_ := unset $needs "http_namespace" -}}{{- end -}}
  {{- $texts := dict
    "http_scope" "header:authorization keeps the records of 0.11.0, but a retry with a refreshed token executes again"
    "http_retry_on" "401,408,425,429 is what 0.11.0 did, but a retry executes again if your service sends one after an effect (none is always safe)"
    "http_namespace" "default keeps the records of 0.11.0, but only one service of the store may use it" -}}
  {{- range $name := list "http_scope" "http_retry_on" "http_namespace" -}}
    {{- $isInFile := or (get $file $name) (kindIs "slice" (get $file $name)) -}}
    {{- if and (get $needs $name) (not (or $isInFile (get $v (printf "ONCEWARD_%s" (upper $name)) | trim))) -}}
      {{- $names = append $names (printf "%s.%s" $.prefix $name) -}}
      {{- $advice = append $advice (printf "For %s, %s" $name (get $texts $name)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $file.topics -}}
  {{- if and $isShared (not (hasKey . "namespace")) -}}
    {{- $names = append $names (printf "the namespace of the topic %v in %s.topics" .name $.prefix) -}}
    {{- $advice = append $advice "For a topic in use, namespace: default keeps its events, but another service with that topic and namespace takes them" -}}
  {{- end -}}
{{- end -}}
{{- if $names -}}
{{- fail (printf "onceward: the sidecar lacks required settings: set %s. %s." (join ", " $names) (uniq $advice | join ". ")) -}}
{{- end -}}
{{- end -}}

{{/* Takes a file's routes, and returns the choices that its reachable guarded routes need, as a YAML map. */}}
{{- define "onceward.v1.routeNeeds" -}}
{{- $needs := dict -}}
{{- $caught := list -}}
{{- /* The default route comes last. */ -}}
{{- range $route := append . dict -}}
  {{- $methods := regexFindAll "[A-Z][A-Z-]*" (($route.match).methods | default "POST,PATCH" | toString | upper) -1 -}}
  {{- $isGuarded := eq (dig "mode" "guard" ($route | default dict) | toString | lower) "guard" -}}
  {{- range $methods -}}
    {{- if and $isGuarded (not (has . $caught)) -}}
      {{- $needs = merge $needs (dict "http_retry_on" true "http_namespace" true) -}}
      {{- if not $route.scope -}}{{- $_ := set $needs "http_scope" true -}}{{- end -}}
    {{- end -}}
  {{- end -}}
  {{- if eq (($route.match).path | default "/*") "/*" -}}{{- $caught = concat $caught $methods -}}{{- end -}}
{{- end -}}
{{- toYaml $needs -}}
{{- end -}}
