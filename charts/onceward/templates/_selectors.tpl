{{/* Which pods are looked at: the same for the webhook and the policy. Nothing that has to work before we do. */}}

{{- define "onceward.rules" -}}
- operations:
    - CREATE
  apiGroups:
    - ""
  apiVersions:
    - v1
  resources:
    - pods
  scope: Namespaced
{{- end -}}

{{/* A kubelet's static pod cannot be changed. */}}
{{- define "onceward.notAMirrorPod" -}}
- name: not-a-mirror-pod
  expression: "!has(object.metadata.annotations) || !('kubernetes.io/config.mirror' in object.metadata.annotations)"
{{- end -}}

{{/*
Match conditions for injection. The release's namespace is excluded here instead of by a selector, so that the pod of
`helm test` passes the same webhook or policy as any other.
*/}}
{{- define "onceward.conditions" -}}
{{ include "onceward.notAMirrorPod" . }}
- name: outside-the-release-namespace
  expression: >-
    request.namespace != '{{ .Release.Namespace }}' ||
    (has(object.metadata.labels) && 'onceward.dev/test' in object.metadata.labels)
{{- end -}}

{{/* The names of the annotations by which a pod asks for something, as `requestsIn` in src/injector/annotations.ts. */}}
{{- define "onceward.requests" -}}
(has(object.metadata.annotations) ? object.metadata.annotations.filter(name, name.startsWith('onceward.dev/') &&
  !(name in ['onceward.dev/inject', 'onceward.dev/status', 'onceward.dev/warnings'])) : [])
{{- end -}}

{{/* The annotations on which no protection depends, as `TUNING` in src/injector/annotations.ts. */}}
{{- define "onceward.tuning" -}}
['deployment', 'transport', 'native-sidecar', 'position', 'acknowledge-event-loss', 'log-level', 'cpu-request',
  'cpu-limit', 'memory-request', 'memory-limit', 'heap-mib'].map(short, 'onceward.dev/' + short)
{{- end -}}

{{- define "onceward.protectingRequests" -}}
{{ include "onceward.requests" . }}.filter(name, !(name in {{ include "onceward.tuning" . }}))
{{- end -}}

{{- define "onceward.hasSidecarName" -}}
(object.spec.containers.exists(c, c.name == 'onceward') || object.spec.?initContainers.orValue([]).exists(c, c.name == 'onceward'))
{{- end -}}

{{/* The negation of isForWindows in src/injector/pod.ts. Terms are alternatives, and an empty term matches no node. */}}
{{- define "onceward.onLinux" -}}
{{- $labels := "['kubernetes.io/os', 'beta.kubernetes.io/os']" -}}
object.spec.?os.?name.orValue('') != 'windows' &&
!{{ $labels }}.exists(label, object.spec.?nodeSelector[?label].orValue('') == 'windows') &&
![object.spec.?affinity.?nodeAffinity.?requiredDuringSchedulingIgnoredDuringExecution.?nodeSelectorTerms.orValue([])
  .filter(term, has(term.matchExpressions) || has(term.matchFields))
].exists(terms, size(terms) > 0 && terms.all(term, term.?matchExpressions.orValue([]).exists(e,
  e.key in {{ $labels }} && e.operator == ('linux' in e.?values.orValue([]) ? 'NotIn' : 'In'))))
{{- end -}}

{{- define "onceward.offTheNodesNetwork" -}}
!has(object.spec.hostNetwork) || !object.spec.hostNetwork
{{- end -}}

{{- define "onceward.policyScope" -}}
matchPolicy: Equivalent
namespaceSelector:
  matchExpressions:
    {{- include "onceward.outsideExcluded" . | nindent 4 }}
objectSelector:
  matchExpressions:
    - key: onceward.dev/inject
      operator: NotIn
      values:
        - disabled
resourceRules:
  {{- include "onceward.rules" . | nindent 2 }}
{{- end -}}

{{- define "onceward.outsideExcluded" -}}
- key: kubernetes.io/metadata.name
  operator: NotIn
  values:
    {{- without (include "onceward.excludedNamespaces" . | fromYamlArray) .Release.Namespace | toYaml | nindent 4 }}
{{- end -}}

{{/* Pods that ask for it themselves, wherever we look. */}}
{{- define "onceward.podsThatAsk" -}}
namespaceSelector:
  matchExpressions:
    {{- include "onceward.outsideExcluded" . | nindent 4 }}
objectSelector:
  matchExpressions:
    - key: onceward.dev/inject
      operator: In
      values:
        - enabled
{{- end -}}

{{/* Pods of a namespace that asks for all of its own, but for those that refuse and those that ask themselves. */}}
{{- define "onceward.namespacesThatAsk" -}}
namespaceSelector:
  matchExpressions:
    - key: onceward.dev/inject
      operator: In
      values:
        - enabled
    {{- include "onceward.outsideExcluded" . | nindent 4 }}
objectSelector:
  matchExpressions:
    - key: onceward.dev/inject
      operator: NotIn
      values:
        - enabled
        - disabled
{{- end -}}

{{/*
The injectors in the cluster, as YAML. "hasOwn" is true if this release already has one. "others" names the releases
whose injector selects pods in a namespace that this release also selects. `helm template` sees none.
*/}}
{{- define "onceward.injectors" -}}
{{- $found := list -}}
{{- if ne .Values.mode "none" -}}
{{- $found = (lookup "admissionregistration.k8s.io/v1" "MutatingWebhookConfiguration" "" "").items | default list -}}
{{- $api := include "onceward.policyApi" . -}}
{{- if .Capabilities.APIVersions.Has (printf "%s/MutatingAdmissionPolicy" $api) -}}
{{- $found = concat $found ((lookup $api "MutatingAdmissionPolicy" "" "").items | default list) -}}
{{- end -}}
{{- end -}}
{{- $result := dict "hasOwn" false "others" list -}}
{{- range $found -}}
{{- if eq (dig "labels" "app.kubernetes.io/name" "" .metadata) "onceward" -}}
  {{- $scope := ternary (first (.webhooks | default list)) (.spec).matchConstraints (hasKey . "webhooks") -}}
  {{- $release := dig "labels" "app.kubernetes.io/instance" "" .metadata -}}
  {{- $namespace := dig "annotations" "meta.helm.sh/release-namespace" ((($scope).clientConfig).service).namespace .metadata | default $.Release.Namespace -}}
  {{- if and (eq $release $.Release.Name) (eq $namespace $.Release.Namespace) -}}
    {{- $_ := set $result "hasOwn" true -}}
  {{- else -}}
    {{- $excluded := append (include "onceward.excludedNamespaces" $ | fromYamlArray) $namespace -}}
    {{- range (($scope).namespaceSelector).matchExpressions -}}
      {{- if and (eq .key "kubernetes.io/metadata.name") (eq .operator "NotIn") -}}{{- $excluded = concat $excluded .values -}}{{- end -}}
    {{- end -}}
    {{- range (lookup "v1" "Namespace" "" "").items -}}
      {{- if not (has .metadata.name $excluded) -}}
        {{- $_ := set $result "others" (append $result.others (printf "release %s in namespace %s" $release $namespace) | uniq) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
{{- toYaml $result -}}
{{- end -}}
