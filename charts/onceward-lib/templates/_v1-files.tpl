{{/*
Secrets and ConfigMaps that are mounted as files. Each is mounted as a directory, because the kubelet does not update a
subPath mount. src/injector/credentials.ts does the same for annotations, and a test compares the two.
*/}}

{{/* "true" if the gRPC port accepts only TLS. */}}
{{- define "onceward.v1.isTls" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if or ($o.tls).secret ($o.settings).tls_certificate -}}true{{- end -}}
{{- end -}}

{{/*
One Secret as its volume, mount and variables. Takes a dict with "name" (the volume's suffix), "secret", and "keys",
which maps variables to keys; "files" lists keys that get no variable. Other keys are not mounted, so an application
never sees the sidecar's private key.
*/}}
{{- define "onceward.v1.secretFiles" -}}
{{- if .secret -}}
volumes:
  - name: onceward-{{ .name }}
    secret:
      secretName: {{ .secret | quote }}
      items:
        {{- range $key := .keys | default .files }}
        - key: {{ $key }}
          path: {{ $key }}
        {{- end }}
volumeMounts:
  - name: onceward-{{ .name }}
    mountPath: /etc/onceward/{{ .name }}
    readOnly: true
env:
  {{- range $variable, $key := .keys }}
  - name: {{ $variable }}
    value: /etc/onceward/{{ $.name }}/{{ $key }}
  {{- end }}
{{- end -}}
{{- end -}}

{{/* The settings file and the files that it refers to, in one directory. */}}
{{- define "onceward.v1.configFiles" -}}
{{- if or .configMaps .secrets -}}
volumes:
  - name: onceward-settings
    projected:
      sources:
        {{- range .configMaps }}
        - configMap:
            name: {{ . | quote }}
        {{- end }}
        {{- range .secrets }}
        - secret:
            name: {{ . | quote }}
        {{- end }}
volumeMounts:
  - name: onceward-settings
    mountPath: /etc/onceward/config
    readOnly: true
env:
  - name: ONCEWARD_CONFIG
    value: /etc/onceward/config/onceward.yaml
{{- end -}}
{{- end -}}

{{/*
List entries for mounted files; may be empty. Takes (list <context> <user> <field>). The user is "sidecar", "caller",
or "hook" for commands in the sidecar's container, which get only the CA. The field is "volumes", "volumeMounts" or "env".
*/}}
{{- define "onceward.v1.files" -}}
{{- $o := include "onceward.v1.values" (index . 0) | fromYaml -}}
{{- $caSecret := ($o.caller).caSecret | default (ternary ($o.tls).secret "" (eq $o.transport "tcp")) -}}
{{- $ca := dict "name" "caller-ca" "secret" $caSecret "keys" (dict "ONCEWARD_CALLER_CA" "ca.crt") -}}
{{- $secrets := dict
  "sidecar" (list
    (dict "name" "tls" "secret" ($o.tls).secret "keys" (dict "ONCEWARD_TLS_CERTIFICATE" "tls.crt" "ONCEWARD_TLS_PRIVATE_KEY" "tls.key"))
    (dict "name" "client-ca" "secret" ($o.tls).clientCaSecret "keys" (dict "ONCEWARD_TLS_CLIENT_CA" "ca.crt"))
    (dict "name" "access" "secret" ($o.access).secret "keys" (dict "ONCEWARD_ACCESS" "access.yaml"))
    (dict "name" "encryption" "secret" ($o.encryption).secret "keys" (dict "ONCEWARD_ENCRYPTION_KEYS" "keys"))
    (dict "name" "redis-ca" "secret" ($o.redis).caSecret "keys" (dict "ONCEWARD_REDIS_CA" "ca.crt"))
    (dict "name" "redis-certificate" "secret" ($o.redis).certificateSecret "keys" (dict "ONCEWARD_REDIS_CERTIFICATE" "tls.crt" "ONCEWARD_REDIS_PRIVATE_KEY" "tls.key"))
    (dict "name" "redis-password" "secret" ($o.redis).passwordSecret "keys" (dict "ONCEWARD_REDIS_PASSWORD_FILE" "password"))
    (dict "name" "sentinel-password" "secret" ($o.redis).sentinelPasswordSecret "keys" (dict "ONCEWARD_REDIS_SENTINEL_PASSWORD_FILE" "password"))
    (dict "name" "postgres-password" "secret" ($o.postgres).passwordSecret "keys" (dict "ONCEWARD_POSTGRES_PASSWORD_FILE" "password"))
    (dict "name" "postgres-ca" "secret" ($o.postgres).caSecret "files" (list "ca.crt"))
    (dict "name" "postgres-certificate" "secret" ($o.postgres).certificateSecret "files" (list "tls.crt" "tls.key")))
  "caller" (list
    $ca
    (dict "name" "caller-token" "secret" ($o.caller).tokenSecret "keys" (dict "ONCEWARD_TOKEN_FILE" "token"))
    (dict "name" "caller-certificate" "secret" ($o.caller).certificateSecret "keys" (dict "ONCEWARD_CALLER_CERTIFICATE" "tls.crt" "ONCEWARD_CALLER_PRIVATE_KEY" "tls.key")))
  "hook" (list $ca) -}}
{{- $parts := list -}}
{{- range get $secrets (index . 1) -}}
{{- $parts = append $parts (include "onceward.v1.secretFiles" .) -}}
{{- end -}}
{{- if eq (index . 1) "sidecar" -}}
{{- $parts = append $parts (include "onceward.v1.configFiles" ($o.config | default dict)) -}}
{{- end -}}
{{- $entries := list -}}
{{- range compact $parts -}}
{{- $entries = concat $entries (get (fromYaml .) (index $ 2) | default list) -}}
{{- end -}}
{{- with $entries -}}{{ toYaml . }}{{- end -}}
{{- end -}}

{{/* The sidecar's variables that have a value, by name. One that is read from a Secret has the value "?". */}}
{{- define "onceward.v1.variables" -}}
{{- $variables := dict -}}
{{- range include "onceward.v1.env" . | fromYamlArray -}}
{{- if or .value .valueFrom -}}{{- $_ := set $variables .name (.value | default "?") -}}{{- end -}}
{{- end -}}
{{- toYaml $variables -}}
{{- end -}}

{{/* "true" if other pods could call the sidecar without a credential. It would not start: see src/config/unsafe-start.ts. */}}
{{- define "onceward.v1.isOpen" -}}
{{- $v := include "onceward.v1.variables" . | fromYaml -}}
{{- $isAllowed := has ($v.ONCEWARD_OPEN_ACCESS | default "" | lower) (list "true" "?") -}}
{{- $isExposed := false -}}
{{- range compact (list $v.ONCEWARD_LISTEN $v.ONCEWARD_WEB_LISTEN) -}}
{{- if not (regexMatch "(?i)^(\\?$|unix:|(127(\\.\\d+){3}|localhost|\\[::1\\]):)" .) -}}{{- $isExposed = true -}}{{- end -}}
{{- end -}}
{{- if and $isExposed (not (or $isAllowed $v.ONCEWARD_ACCESS $v.ONCEWARD_TLS_CLIENT_CA)) -}}true{{- end -}}
{{- end -}}

{{/* Rejects values that contradict each other, such as a client CA without TLS or a variable that is set twice. */}}
{{- define "onceward.v1.checkFiles" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if and ($o.tls).clientCaSecret (not (include "onceward.v1.isTls" .)) -}}
{{- fail "onceward: tls.clientCaSecret needs TLS: set tls.secret too" -}}
{{- end -}}
{{- include "onceward.v1.checkResources" (list "resources" $o.resources) -}}
{{- if include "onceward.v1.isOpen" . -}}
{{- fail "onceward: with this apiHost or settings.web_listen, every pod could read and delete the sidecar's records. Beside those values, under `sidecar` or in your own chart under `onceward`, set access.secret, or set settings.open_access to true if a network policy admits only trusted callers." -}}
{{- end -}}
{{- if and (eq $o.transport "tcp") (eq (int $o.ports.api) (int $o.ports.ops)) -}}
{{- fail "onceward: ports.api and ports.ops are the same: change one of them" -}}
{{- end -}}
{{- $names := list -}}
{{- range $o.extraEnv -}}{{- $names = append $names .name -}}{{- end -}}
{{- range $name, $_ := $o.settings -}}{{- $names = append $names (printf "ONCEWARD_%s" (upper $name)) -}}{{- end -}}
{{- range include "onceward.v1.files" (list . "sidecar" "env") | default "[]" | fromYamlArray -}}
{{- if has .name $names -}}
{{- fail (printf "onceward: %s is already set to %s by tls, access, encryption, redis, postgres or config: remove it from settings or extraEnv" .name .value) -}}
{{- end -}}
{{- end -}}
{{- range $name, $value := include "onceward.v1.storeEnv" . | fromYaml -}}
{{- if has $name $names -}}
{{- fail (printf "onceward: %s is already set to %s by store, encryption or redis: remove it from settings or extraEnv" $name $value) -}}
{{- end -}}
{{- end -}}
{{- if and (include "onceward.v1.isEmbedded" .) (regexMatch ":0*[1-9]" ($o.store.durability | default "")) -}}
{{- fail "onceward: store.durability needs a Redis with replicas: set store.url or store.secret.name, or remove it" -}}
{{- end -}}
{{- include "onceward.v1.checkKeyId" (list "encryption.keyId" ($o.encryption).keyId) -}}
{{- if ($o.encryption).keyId -}}
  {{- if not (or $o.encryption.secret (has "ONCEWARD_ENCRYPTION_KEYS" $names)) -}}
    {{- fail "onceward: encryption.keyId needs the key file: set encryption.secret to an existing Secret with the key `keys`" -}}
  {{- end -}}
{{- end -}}
{{- if eq (int $o.store.format) 1 -}}
  {{- fail "onceward: store.format is 1, but a sidecar raises that format to 2: stop every early build of 0.1.0, and remove the value" -}}
{{- end -}}
{{- include "onceward.v1.checkPostgres" . -}}
{{- end -}}

{{/*
Takes (list <name> <value>). YAML reads ids such as 00123456 or 123456e1 as numbers, from which the digits cannot be
recovered. It reads 0e123456 as 0, which would look like no id.
*/}}
{{- define "onceward.v1.checkKeyId" -}}
{{- if not (has (kindOf (index . 1)) (list "string" "invalid")) -}}
{{- fail (printf "onceward: %s was read as a number: put the id in quotes, or use --set-string" (index . 0)) -}}
{{- end -}}
{{- end -}}
