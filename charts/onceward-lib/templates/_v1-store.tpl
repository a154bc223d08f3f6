{{/* The variables that values under `store` and `redis` set, as a YAML map. Unset values are left out. */}}
{{- define "onceward.v1.storeEnv" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- $addresses := list -}}
{{- range $announced, $reachable := ($o.redis).addressMap -}}
{{- $addresses = append $addresses (printf "%s=%s" $announced $reachable) -}}
{{- end -}}
{{- $variables := dict
  "ONCEWARD_DURABILITY" $o.store.durability
  "ONCEWARD_STORE_FORMAT" $o.store.format
  "ONCEWARD_TOMBSTONES" $o.store.tombstones
  "ONCEWARD_REDIS_ADDRESS_MAP" (join "," $addresses)
  "ONCEWARD_REDIS_SENTINEL_USERNAME" ($o.redis).sentinelUsername -}}
{{- range $name, $value := $variables }}
{{- if $value }}
{{ $name }}: {{ $value | toString | quote }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The ports of the sentinels in `store.url`, separated by spaces; empty for any other store. */}}
{{- define "onceward.v1.sentinelPorts" -}}
{{- $url := (include "onceward.v1.values" . | fromYaml).store.url | default "" -}}
{{- if regexMatch "^rediss?-sentinel://" $url -}}
{{- range splitList "," (regexReplaceAll "^[^/]*//([^/]*@)?([^/]*).*$" $url "${2}") -}}
{{ regexFind ":[0-9]+$" (trim .) | trimPrefix ":" | default "26379" }}{{ " " }}
{{- end -}}
{{- end -}}
{{- end -}}
