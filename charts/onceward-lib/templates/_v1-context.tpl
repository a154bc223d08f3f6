{{/*
The version of onceward that these templates belong to. Written out: inside a named template .Chart is the chart of
whoever includes it. A test holds it to package.json.
*/}}
{{- define "onceward.v1.version" -}}
0.12.0
{{- end -}}

{{/*
The values, as YAML. Every template below takes the root context of a chart that depends on this one under the alias
"onceward", or a dict with the members "onceward" (all values) and "Capabilities".
*/}}
{{- define "onceward.v1.values" -}}
{{- if or (hasKey . "onceward") (hasKey (.Values | default dict) "onceward") -}}
{{- /* Helm removes a default that is set to null. These values still need one. */ -}}
{{- $store := dict "acknowledgePerPodScope" false "secret" (dict "key" "store") -}}
{{- $defaults := dict "transport" "tcp" "image" (dict "pullPolicy" "IfNotPresent") "store" $store -}}
{{- $o := mergeOverwrite $defaults (.onceward | default (.Values).onceward) -}}
{{- include "onceward.v1.resolveMemory" $o -}}
{{- toYaml $o -}}
{{- else -}}
{{- fail "onceward: depend on onceward-lib with `alias: onceward`, or pass (dict \"onceward\" <values> \"Capabilities\" .Capabilities)" -}}
{{- end -}}
{{- end -}}

{{/* "true" where the sidecar is an init container with restartPolicy Always; empty where it is an ordinary container. */}}
{{- define "onceward.v1.isNative" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if eq (toString $o.nativeSidecar) "auto" -}}
{{- if semverCompare ">=1.29.0-0" .Capabilities.KubeVersion.Version -}}true{{- end -}}
{{- else if eq (toString $o.nativeSidecar) "true" -}}true{{- end -}}
{{- end -}}

{{/* "true" where records live in the pod itself. */}}
{{- define "onceward.v1.isEmbedded" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if not (or $o.store.secret.name (and $o.store.url (not (hasPrefix "embedded:" $o.store.url)))) -}}true{{- end -}}
{{- end -}}

{{/* "true" if the embedded store is known to be on a volume that is deleted with the pod. */}}
{{- define "onceward.v1.isEphemeral" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- $isInDataVolume := regexMatch "^(embedded:/var/lib/onceward(/.*)?)?$" ($o.store.url | default "") -}}
{{- $isTemporary := not $o.store.data.volume -}}
{{- range $o.extraVolumes -}}
{{- if and (eq .name $o.store.data.volume) (or (hasKey . "emptyDir") (hasKey . "ephemeral")) -}}{{- $isTemporary = true -}}{{- end -}}
{{- end -}}
{{- if and (include "onceward.v1.isEmbedded" .) $isInDataVolume $isTemporary -}}true{{- end -}}
{{- end -}}

{{/* "true" on OpenShift, which says itself which user and group a pod has, and refuses pods that ask for others. */}}
{{- define "onceward.v1.isOpenShift" -}}
{{- if has "security.openshift.io/v1" (.Capabilities.APIVersions | default list) -}}true{{- end -}}
{{- end -}}

{{/* The user that containers run as, and their group; empty where the platform or the image says it. */}}
{{- define "onceward.v1.user" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- $user := $o.runAsUser | default "auto" | toString -}}
{{- if eq $user "auto" -}}
{{- if not (include "onceward.v1.isOpenShift" .) -}}65532{{- end -}}
{{- else if ne $user "none" -}}{{ int64 $o.runAsUser }}{{- end -}}
{{- end -}}

{{/* Where the app finds the sidecar: what ONCEWARD_ADDRESS is. */}}
{{- define "onceward.v1.address" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if eq $o.transport "uds" -}}unix:/run/onceward/onceward.sock
{{- else if include "onceward.v1.isTls" . -}}
https://{{ ternary "localhost" $o.apiHost (has $o.apiHost (list "0.0.0.0" "[::]" "127.0.0.1" "[::1]")) }}:{{ $o.ports.api }}
{{- else -}}{{ ternary "127.0.0.1" $o.apiHost (has $o.apiHost (list "0.0.0.0" "[::]")) }}:{{ $o.ports.api }}{{- end -}}
{{- end -}}

{{/* What the sidecar itself listens on. */}}
{{- define "onceward.v1.listen" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if eq $o.transport "uds" -}}{{ include "onceward.v1.address" . }}{{- else -}}{{ $o.apiHost }}:{{ $o.ports.api }}{{- end -}}
{{- end -}}

{{- define "onceward.v1.image" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- if not $o.image.repository -}}
{{- fail "onceward: image.repository is required: set it to your onceward image" -}}
{{- end -}}
{{- if $o.image.digest -}}
{{ $o.image.repository }}@{{ $o.image.digest }}
{{- else -}}
{{ $o.image.repository }}:{{ $o.image.tag | default (include "onceward.v1.version" .) }}
{{- end -}}
{{- end -}}

{{/*
Refuses what contradicts itself, or would deduplicate less than it seems to. An embedded store is one per pod: two
replicas would each run what the other has run.
*/}}
{{- define "onceward.v1.check" -}}
{{- $o := include "onceward.v1.values" . | fromYaml -}}
{{- $values := .Values | default dict -}}
{{- $replicas := $o.replicas | default $values.replicaCount | default $values.replicas | default 1 | int -}}
{{- $scaled := ($values.autoscaling | default dict).enabled -}}
{{- $many := or (gt $replicas 1) $scaled -}}
{{- if and (include "onceward.v1.isEmbedded" .) $many (not $o.store.acknowledgePerPodScope) -}}
{{- fail "onceward: each pod has its own embedded store, so with several replicas an effect can run once per replica. Set store.url or store.secret.name to PostgreSQL or Redis, or store.acknowledgePerPodScope to true if that is what you want." -}}
{{- end -}}
{{- $settings := $o.settings | default dict -}}
{{- if and $o.guardedPort (or (hasKey $settings "http_listen") (hasKey $settings "http_upstream")) -}}
{{- fail "onceward: guardedPort conflicts with settings.http_listen and settings.http_upstream: remove those settings" -}}
{{- end -}}
{{- include "onceward.v1.checkFiles" . -}}
{{- include "onceward.v1.checkChoices" (dict "context" . "prefix" "onceward.settings") -}}
{{- end -}}
