{{/* The variables that values under `store`, `encryption` and `redis` set, as a YAML map. Unset values are left out. */}}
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
  "ONCEWARD_ENCRYPTION_KEY_ID" ($o.encryption).keyId
  "ONCEWARD_REDIS_ADDRESS_MAP" (join "," $addresses)
  "ONCEWARD_REDIS_SENTINEL_USERNAME" ($o.redis).sentinelUsername -}}
{{- range $name, $value := $variables }}
{{- if $value }}
{{ $name }}: {{ $value | toString | quote }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The ports of the Redis servers or sentinels in `store.url`, separated by spaces; empty for any other store. */}}
{{- define "onceward.v1.redisPorts" -}}
{{- $url := (include "onceward.v1.values" . | fromYaml).store.url | default "" -}}
{{- if regexMatch "^rediss?-(sentinel|cluster)://" $url -}}
{{- $default := ternary "26379" "" (regexMatch "^rediss?-sentinel:" $url) -}}
{{- range splitList "," (regexReplaceAll "^[^/]*//([^/]*@)?([^/]*).*$" $url "${2}") -}}
{{ regexFind ":[0-9]+$" (trim .) | trimPrefix ":" | default $default }}{{ " " }}
{{- end -}}
{{- else -}}
{{- range regexFindAll "rediss?://[^/?,]*" $url -1 -}}
{{ regexFind ":[0-9]+$" (trim .) | trimPrefix ":" }}{{ " " }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* `store.url` if it is in use and names PostgreSQL, without its scheme; otherwise empty. */}}
{{- define "onceward.v1.postgresUrl" -}}
{{- $store := (include "onceward.v1.values" . | fromYaml).store -}}
{{- $scheme := regexFind "(?i)^(jdbc:)?(postgres(ql)?|postgis)(\\+\\w+)?://" ($store.url | default "") -}}
{{- if and $scheme (not $store.secret.name) -}}{{ trimPrefix $scheme $store.url }}{{- end -}}
{{- end -}}

{{/* The ports of the PostgreSQL hosts in `store.url`, separated by spaces; empty for any other store. */}}
{{- define "onceward.v1.postgresPorts" -}}
{{- with include "onceward.v1.postgresUrl" . -}}
{{- $option := regexFind "[?&]port=[0-9,]+" . | replace "=" ":" | replace "," ",:" -}}
{{- range splitList "," ($option | default (regexReplaceAll "^([^/?]*@)?([^/?]*).*$" . "${2}")) -}}
{{ regexFind ":[0-9]+$" . | trimPrefix ":" | default "5432" }}{{ " " }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Rejects what PostgreSQL does not support, and a certificate that would be mounted but not used. */}}
{{- define "onceward.v1.checkPostgres" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if regexMatch "(?i)(^|,)\\s*[-\\w]+=postgres(ql)?://" ($o.store.url | default "") -}}
{{- fail "onceward: PostgreSQL has no named shards: set store.url to one postgres:// URL" -}}
{{- end -}}
{{- with $url := include "onceward.v1.postgresUrl" . -}}
  {{- if regexMatch ":0*[1-9]" ($o.store.durability | default ($o.settings).durability | default "" | toString) -}}
    {{- fail "onceward: store.durability applies only to Redis: remove it, and configure synchronous replication in PostgreSQL" -}}
  {{- end -}}
  {{- if and ($o.postgres).caSecret (not (contains "sslrootcert=" (lower $url))) -}}
    {{- fail "onceward: postgres.caSecret is not used: add sslmode=verify-full&sslrootcert=/etc/onceward/postgres-ca/ca.crt to store.url" -}}
  {{- end -}}
  {{- if and ($o.postgres).certificateSecret (not (contains "sslcert=" (lower $url))) -}}
    {{- fail "onceward: postgres.certificateSecret is not used: add sslcert=/etc/onceward/postgres-certificate/tls.crt&sslkey=/etc/onceward/postgres-certificate/tls.key to store.url" -}}
  {{- end -}}
{{- end -}}
{{- end -}}
