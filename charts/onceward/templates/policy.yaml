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
{{- $status := dict "version" (include "onceward.v1.version" .) "policy" $name "native" (eq $isNative "true") | toRawJson }}
---
apiVersion: admissionregistration.k8s.io/v1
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
    {{- include "onceward.notAMirrorPod" . | nindent 4 }}
    - name: not-injected-already
      expression: >-
        !object.spec.containers.exists(c, c.name == 'onceward') &&
        !(has(object.spec.initContainers) && object.spec.initContainers.exists(c, c.name == 'onceward'))
    - name: on-linux
      expression: {{ include "onceward.onLinux" . | quote }}
    {{- if ne $sidecar.onceward.transport "uds" }}
    # Two sidecars would meet on the node's loopback.
    - name: not-on-the-nodes-network
      expression: {{ include "onceward.offTheNodesNetwork" . | quote }}
    {{- end }}
  variables:
    - name: inits
      expression: "has(object.spec.initContainers) ? object.spec.initContainers : []"
    # After the init containers that keep running, before the first that ends.
    - name: place
      expression: >-
        variables.inits.all(c, {{ $staysRunning }}) ? size(variables.inits) :
        variables.inits.map(c, {{ $staysRunning }}).indexOf(false)
  mutations:
    {{- range $map, $entries := dict "annotations" (dict "onceward.dev/status" $status) "labels" (include "onceward.v1.podLabels" $sidecar | fromYaml) }}
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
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
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          {{ ternary "variables.inits" "object.spec.containers" (eq $list "initContainers") }}.transformList(i, c,
            {{- if $isCredential }}
            (!has(c.env) || !c.env.exists(e, e.name == 'ONCEWARD_ADDRESS')) &&
            {{- end }}
            {{ $meetsIt }}(!has(c.{{ $field }}) || !c.{{ $field }}.exists(e, e.name == {{ include "onceward.celString" $entry.name }})),
            has(c.{{ $field }}) ?
              JSONPatch{op: "add", path: "/spec/{{ $list }}/" + string(i) + "/{{ $field }}/{{ ternary "0" "-" (eq $field "env") }}",
                value: {{ include "onceward.cel" (dict "value" $entry "type" $type) }}} :
              JSONPatch{op: "add", path: "/spec/{{ $list }}/" + string(i) + "/{{ $field }}",
                value: {{ include "onceward.cel" (dict "value" (list $entry) "type" $type) }}})
    {{- end }}
    {{- end }}
    {{- end }}
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          {{- if $isNative }}
          (size(variables.inits) > 0 ? [] : [JSONPatch{op: "add", path: "/spec/initContainers", value: []}])
          + [JSONPatch{op: "add", path: "/spec/initContainers/" + string(variables.place),
              value: {{ include "onceward.cel" (dict "value" $container "type" "Object.spec.initContainers") }}}]
          {{- else }}
          [JSONPatch{op: "add", path: "/spec/containers/0",
            value: {{ include "onceward.cel" (dict "value" $container "type" "Object.spec.containers") }}}]
          {{- end }}
{{- range $binding := list "pods" "namespaces" }}
{{- if or (eq $binding "pods") $.Values.policy.namespaceOptIn }}
---
apiVersion: admissionregistration.k8s.io/v1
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
    {{- include "onceward.notAMirrorPod" . | nindent 4 }}
  variables:
    # Whoever put it there: a pod that brings its own is left alone, as the webhook leaves it.
    - name: hasIt
      expression: >-
        object.spec.containers.exists(c, c.name == 'onceward') ||
        (has(object.spec.initContainers) && object.spec.initContainers.exists(c, c.name == 'onceward'))
  validations:
    {{- if ne $sidecar.onceward.transport "uds" }}
    - expression: {{ printf "variables.hasIt || %s" (include "onceward.offTheNodesNetwork" .) | quote }}
      message: >-
        a pod with hostNetwork shares the node's loopback, where sidecar ports would conflict: remove hostNetwork, or set
        transport to uds
      reason: Forbidden
    {{- end }}
    - expression: {{ printf "variables.hasIt || (%s)" (include "onceward.onLinux" .) | quote }}
      message: onceward runs on Linux only
      reason: Forbidden
    - expression: variables.hasIt
      message: "the onceward sidecar was requested but not injected: check that the MutatingAdmissionPolicy {{ $name }} exists"
      reason: Forbidden
    # The policy cannot add the guard. A sidecar from the library or the webhook has no "policy" in its status.
    - expression: >-
        !object.metadata.?annotations[?'onceward.dev/guarded-port'].hasValue() ||
        !object.metadata.?annotations[?'onceward.dev/status'].orValue('').contains('"policy":')
      message: >-
        mode policy does not support onceward.dev/guarded-port, so requests would bypass the guard: install the chart
        with mode webhook, or remove the annotation
      reason: Forbidden
    - expression: >-
        !['tls', 'client-ca', 'access', 'caller-ca', 'caller-token', 'caller-certificate'].exists(name,
        object.metadata.?annotations[?('onceward.dev/' + name + '-secret')].hasValue()) ||
        !object.metadata.?annotations[?'onceward.dev/status'].orValue('').contains('"policy":')
      message: >-
        mode policy does not support annotations for TLS, access control or credentials: remove them, and set sidecar.tls,
        sidecar.access and sidecar.caller in the chart's values
      reason: Forbidden
{{- range $binding := list "pods" "namespaces" }}
{{- if or (eq $binding "pods") $.Values.policy.namespaceOptIn }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-guard-{{ $binding }}
  labels:
    {{- include "onceward.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}-guard
  # A pod that its namespace asks for is told, and not kept from starting.
  validationActions:
    - {{ ternary "Deny" "Warn" (eq $binding "pods") }}
  matchResources:
    {{- include (printf "onceward.%sThatAsk" $binding) $ | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
