{{- if eq .Values.mode "policy" }}
{{- $name := printf "%s-sidecar" (include "onceward.fullname" .) }}
{{- $sidecar := include "onceward.sidecar" . | fromYaml }}
{{- $isNative := include "onceward.v1.isNative" $sidecar }}
{{- $container := include (ternary "onceward.v1.sidecar" "onceward.v1.legacySidecar" (eq $isNative "true")) $sidecar | fromYaml }}
{{- $volumes := include "onceward.v1.volumes" $sidecar | fromYamlArray }}
{{- $secrets := include "onceward.v1.imagePullSecrets" $sidecar | fromYamlArray }}
{{- $env := include "onceward.v1.appEnv" $sidecar | fromYamlArray }}
{{- $mounts := include "onceward.v1.appVolumeMounts" $sidecar | fromYamlArray }}
{{- $staysRunning := "has(c.restartPolicy) && c.restartPolicy == 'Always'" }}
{{- $initMeetsIt := printf "(%s%s) && " (ternary "i >= variables.place || " "" (eq $isNative "true")) $staysRunning }}
{{- $hash := list $container $volumes $env $mounts | toJson | sha256sum | trunc 16 }}
{{- $status := dict "version" (include "onceward.v1.version" .) "policy" $name "template" $hash "native" (eq $isNative "true") | toRawJson }}
{{- $onHostNetwork := "a pod with hostNetwork shares the node's loopback, where sidecar ports would conflict: remove hostNetwork, or set transport to uds" }}
{{- $statusOfPod := "object.metadata.?annotations[?'onceward.dev/status'].orValue('')" }}
{{- $deployment := "object.metadata.?annotations[?'onceward.dev/deployment'].orValue('').trim()" }}
{{- $hasName := include "onceward.hasSidecarName" . }}
---
apiVersion: {{ include "onceward.policyApi" . }}
kind: MutatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
spec:
  failurePolicy: {{ .Values.policy.failurePolicy }}
  reinvocationPolicy: IfNeeded
  matchConstraints:
    {{- include "onceward.policyScope" . | nindent 4 }}
  matchConditions:
    {{- include "onceward.conditions" . | nindent 4 }}
    # A pod that this policy injected is completed on reinvocation, because a later webhook may have added containers.
    - name: has-no-other-sidecar
      expression: {{ printf "!%s || %s == %s" $hasName $statusOfPod (include "onceward.celString" $status) | quote }}
  variables:
    - name: inits
      expression: "has(object.spec.initContainers) ? object.spec.initContainers : []"
    - name: hasIt
      expression: {{ $hasName | quote }}
    # Why the pod cannot get the sidecar; empty if it can.
    - name: problem
      expression: |-
        !({{ include "onceward.onLinux" . | nindent 10 }}) ? 'onceward runs on Linux only' :
        {{- if ne $sidecar.onceward.transport "uds" }}
        !({{ include "onceward.offTheNodesNetwork" . }}) ? {{ include "onceward.celString" $onHostNetwork }} :
        {{- end }}
        ''
    - name: hasPodResources
      expression: >-
        has(object.spec.resources) && (has(object.spec.resources.requests) || has(object.spec.resources.limits))
    - name: qosWarning
      expression: |-
        {{- if not (include "onceward.v1.isGuaranteed" ($container.resources | default dict)) }}
        !variables.hasPodResources &&
        [object.spec.containers, variables.inits].all(list, list.all(c, ['cpu', 'memory'].all(kind,
          has(c.resources) && has(c.resources.limits) && has(c.resources.requests) &&
          kind in c.resources.limits && kind in c.resources.requests &&
          quantity(string(c.resources.limits[kind])) == quantity(string(c.resources.requests[kind]))))) ?
          "the sidecar changes this pod's QoS class from Guaranteed to Burstable: set equal requests and limits in sidecar.resources" :
        {{- end }}
        ''
    - name: ignored
      expression: {{ printf "%s.filter(name, name != 'onceward.dev/deployment' && name in %s)" (include "onceward.requests" .) (include "onceward.tuning" .) | quote }}
    - name: warning
      expression: |-
        variables.hasIt ? '' :
        variables.problem != '' ? 'this pod starts without its sidecar: ' + variables.problem :
        ([variables.qosWarning].filter(text, text != '') + variables.ignored.map(name,
          'mode policy ignores the annotation ' + name + ': use the values under sidecar, or mode webhook')).join('\n')
    # As in src/injector/position.ts: after a mesh's native proxy and its setup, and after the other init containers
    # that keep running, but before the first of the user's that ends.
    - name: withMesh
      expression: >-
        (variables.inits.map(c, {{ $staysRunning }} || c.name in
          ['istio-init', 'istio-validation', 'enable-core-dump', 'linkerd-init', 'linkerd-network-validator']) + [false]).indexOf(false)
    - name: place
      expression: >-
        variables.inits.exists(c, c.name == 'onceward') ? variables.inits.map(c, c.name == 'onceward').indexOf(true) :
        variables.inits.exists(i, c, i < variables.withMesh && c.name in ['istio-proxy', 'linkerd-proxy']) ? variables.withMesh :
        variables.inits.all(c, {{ $staysRunning }}) ? size(variables.inits) :
        variables.inits.map(c, {{ $staysRunning }}).indexOf(false)
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          variables.warning == '' ? [] :
          (has(object.metadata.annotations) ? [] : [JSONPatch{op: "add", path: "/metadata/annotations", value: {}}])
          + [JSONPatch{op: "add", path: "/metadata/annotations/onceward.dev~1warnings", value: variables.warning}]
    {{- range $map, $entries := dict "annotations" (dict "onceward.dev/status" $status) "labels" (include "onceward.v1.podLabels" $sidecar | fromYaml) }}
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          variables.problem != '' || variables.hasIt ? [] :
          (has(object.metadata.{{ $map }}) ? [] : [JSONPatch{op: "add", path: "/metadata/{{ $map }}", value: {}}])
          {{- range $key, $value := $entries }}
          + [JSONPatch{op: "add", path: "/metadata/{{ $map }}/" + jsonpatch.escapeKey({{ include "onceward.celString" $key }}),
              value: {{ include "onceward.celString" $value }}}]
          {{- end }}
          {{- if and (eq $map "annotations") (not $isNative) }}
          + (has(object.metadata.annotations) && 'kubectl.kubernetes.io/default-container' in object.metadata.annotations ? [] :
              [JSONPatch{op: "add", path: "/metadata/annotations/kubectl.kubernetes.io~1default-container",
                value: object.spec.containers[0].name}])
          {{- end }}
    {{- end }}
    {{- range $list, $entries := dict "volumes" $volumes "imagePullSecrets" $secrets }}
    {{- with $entries }}
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          variables.problem != '' || variables.hasIt ? [] :
          (has(object.spec.{{ $list }}) ? [] : [JSONPatch{op: "add", path: "/spec/{{ $list }}", value: []}])
          {{- range $entry := . }}
          + (has(object.spec.{{ $list }}) && object.spec.{{ $list }}.exists(e, has(e.name) && e.name == {{ include "onceward.celString" $entry.name }}) ? [] :
              [JSONPatch{op: "add", path: "/spec/{{ $list }}/-",
                value: {{ include "onceward.cel" (dict "value" $entry "type" (printf "Object.spec.%s" $list)) }}}])
          {{- end }}
    {{- end }}
    {{- end }}
    # Whoever runs while the sidecar does is told where it is: also init containers, unless they have ended before.
    {{- range $list, $meetsIt := dict "containers" "" "initContainers" $initMeetsIt }}
    {{- /* A container with its own address gets no credentials, so the address is added last. Each variable is prepended. */}}
    {{- range $field := list "volumeMounts" "env" }}
    {{- range $entry := ternary (reverse $env) $mounts (eq $field "env") }}
    {{- $isCredential := not (has $entry.name (list "ONCEWARD_ADDRESS" "onceward-run")) }}
    {{- $type := printf "Object.spec.%s.%s" $list $field }}
    {{- $containers := ternary "variables.inits" "object.spec.containers" (eq $list "initContainers") }}
    {{- $needsIt := printf "%sc.name != 'onceward'" $meetsIt }}
    {{- if $isCredential }}
    {{- $needsIt = printf "%s && (!has(c.env) || !c.env.exists(e, e.name == 'ONCEWARD_ADDRESS'))" $needsIt }}
    {{- end }}
    {{- /* The list is added empty: before Kubernetes 1.36.5, a value that is a list of objects makes the API server panic. */}}
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          variables.problem != '' ? [] :
          {{ $containers }}.transformList(i, c, {{ $needsIt }} && !has(c.{{ $field }}),
            JSONPatch{op: "add", path: "/spec/{{ $list }}/" + string(i) + "/{{ $field }}", value: []})
          + {{ $containers }}.transformList(i, c,
            {{ $needsIt }} && (!has(c.{{ $field }}) || !c.{{ $field }}.exists(e, e.name == {{ include "onceward.celString" $entry.name }})),
            JSONPatch{op: "add", path: "/spec/{{ $list }}/" + string(i) + "/{{ $field }}/{{ ternary "0" "-" (eq $field "env") }}",
              value: {{ include "onceward.cel" (dict "value" $entry "type" $type) }}})
    {{- end }}
    {{- end }}
    {{- end }}
    {{- $list := ternary "initContainers" "containers" (eq $isNative "true") }}
    {{- $path := printf "\"/spec/%s/\" + %s" $list (ternary "string(variables.place)" "\"0\"" (eq $isNative "true")) }}
    # As in src/injector/sidecar.ts, pod-level resources replace the sidecar's, and a pod that only its namespace
    # selects does not depend on the store for readiness.
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          variables.problem != '' || variables.hasIt ? [] :
          (has(object.spec.{{ $list }}) ? [] : [JSONPatch{op: "add", path: "/spec/{{ $list }}", value: []}])
          + [JSONPatch{op: "add", path: {{ $path }},
              value: {{ include "onceward.cel" (dict "value" $container "type" (printf "Object.spec.%s" $list)) }}}]
          + ({{ $deployment }} == '' ? [] : [JSONPatch{op: "add", path: {{ $path }} + "/env/-",
              value: Object.spec.{{ $list }}.env{name: "ONCEWARD_DEPLOYMENT", value: {{ $deployment }}}}])
          + (variables.hasPodResources ? [JSONPatch{op: "add", path: {{ $path }} + "/resources", value: {}}] : [])
          {{- /* The default heap needs the default limit, which such a pod does not get. */}}
          {{- range $index, $variable := $container.env }}
          {{- if and (eq $variable.name "NODE_OPTIONS") (include "onceward.hasDefaultMemory" $) }}
          + (variables.hasPodResources ? [JSONPatch{op: "replace", path: {{ $path }} + "/env/{{ $index }}/value",
              value: "--max-semi-space-size=16 --max-old-space-size=160"}] : [])
          {{- end }}
          {{- end }}
          {{- if ne $sidecar.onceward.readiness "store" }}
          + (object.metadata.?labels[?'onceward.dev/inject'].orValue('') == 'enabled' ? [] :
              [JSONPatch{op: "add", path: {{ $path }} + "/readinessProbe/httpGet/path", value: "/livez"}])
          {{- end }}
{{- range $binding := list "pods" "namespaces" }}
{{- if or (eq $binding "pods") $.Values.policy.namespaceOptIn }}
---
apiVersion: {{ include "onceward.policyApi" $ }}
kind: MutatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-{{ $binding }}
  labels:
    {{- include "onceward.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}
  matchResources:
    {{- include (printf "onceward.%sThatAsk" $binding) $ | nindent 4 }}
{{- end }}
{{- end }}
{{- if .Values.policy.guard }}
---
# A pod that asks for the sidecar and did not get it would only seem protected.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-guard
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
spec:
  failurePolicy: {{ .Values.policy.failurePolicy }}
  matchConstraints:
    {{- include "onceward.policyScope" . | nindent 4 }}
  matchConditions:
    {{- include "onceward.conditions" . | nindent 4 }}
  variables:
    # Whoever put it there: a pod that brings its own is left alone, as the webhook leaves it.
    - name: hasIt
      expression: >-
        object.spec.containers.exists(c, c.name == 'onceward') ||
        object.spec.?initContainers.orValue([]).exists(c, c.name == 'onceward' && {{ $staysRunning }})
  validations:
    {{- if ne $sidecar.onceward.transport "uds" }}
    - expression: {{ printf "variables.hasIt || %s" (include "onceward.offTheNodesNetwork" .) | quote }}
      message: {{ $onHostNetwork | quote }}
      reason: Forbidden
    {{- end }}
    - expression: {{ printf "variables.hasIt || (%s)" (include "onceward.onLinux" .) | quote }}
      message: onceward runs on Linux only
      reason: Forbidden
    - expression: {{ printf "variables.hasIt || !%s" $hasName | quote }}
      message: "the init container onceward is not a sidecar: rename it, or set restartPolicy: Always"
      reason: Forbidden
    - expression: variables.hasIt
      message: "the onceward sidecar was requested but not injected: check that the MutatingAdmissionPolicy {{ $name }} exists"
      reason: Forbidden
---
# The policy applies no annotation on which protection depends, so it rejects a pod with one, whichever label selects it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-annotations
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
spec:
  failurePolicy: {{ .Values.policy.failurePolicy }}
  matchConstraints:
    {{- include "onceward.policyScope" . | nindent 4 }}
  matchConditions:
    {{- include "onceward.conditions" . | nindent 4 }}
  variables:
    {{- $store := $sidecar.onceward.store }}
    {{- $met := list (printf "store=%s" $store.url) }}
    {{- with $store.secret.name }}
    {{- $met = list (printf "store-secret=%s/%s" . $store.secret.key) }}
    {{- if eq $store.secret.key "store" }}{{ $met = append $met (printf "store-secret=%s" .) }}{{ end }}
    {{- end }}
    # An annotation that names the chart's own store is fulfilled.
    - name: requests
      expression: {{ printf "%s.filter(name, !%s.exists(met, 'onceward.dev/' + met == name + '=' + object.metadata.annotations[name]))" (include "onceward.protectingRequests" .) (toRawJson $met) | quote }}
  validations:
    # The sidecar would not start. src/config/settings.ts has the same rule.
    - expression: {{ printf "%s.matches('^[A-Za-z0-9_./-]{0,128}$')" $deployment | quote }}
      message: "onceward.dev/deployment: must be at most 128 ASCII letters, digits or the characters ._-/, such as prod/shop"
      reason: Forbidden
    # A restored pod that the webhook once injected already has what it asked for.
    - expression: |-
        size(variables.requests) == 0 ||
        ({{ $hasName }} && {{ $statusOfPod }} != '' && !{{ $statusOfPod }}.contains('"policy":'))
      messageExpression: >-
        'mode policy does not support the annotation ' + variables.requests[0] + ': install the chart with mode webhook, ' +
        'or remove the annotation and use the values under sidecar, such as sidecar.store, sidecar.tls and sidecar.access'
      reason: Forbidden
    - expression: {{ printf "size(%s) == 0 || %s" (include "onceward.requests" .) $hasName | quote }}
      messageExpression: >-
        'this pod asks for the sidecar by an annotation, and cannot get it: ' +
        object.metadata.annotations[?'onceward.dev/warnings'].orValue('check the MutatingAdmissionPolicy')
          .replace('this pod starts without its sidecar: ', '')
      reason: Forbidden
{{- range $policy := list "guard" "annotations" }}
{{- range $binding := list "pods" "namespaces" }}
{{- if or (eq $binding "pods") $.Values.policy.namespaceOptIn }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-{{ $policy }}-{{ $binding }}
  labels:
    {{- include "onceward.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}-{{ $policy }}
  # A pod that did not ask for the sidecar itself only gets a warning.
  validationActions:
    - {{ ternary "Warn" "Deny" (and (eq $policy "guard") (eq $binding "namespaces")) }}
  matchResources:
    {{- include (printf "onceward.%sThatAsk" $binding) $ | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
