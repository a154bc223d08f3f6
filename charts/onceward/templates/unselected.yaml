{{- /* The API server evaluates these policies itself, so no pod depends on the injector because of them. */}}
{{- if and (ne .Values.mode "none") (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $name := include "onceward.fullname" . }}
{{- $off := "['disabled', 'disable', 'false', 'off', 'no', 'none', '0', '']" }}
{{- $isStrict := eq (.Values.injector.failurePolicy | default "Fail") "Fail" }}
{{- if eq .Values.mode "policy" }}
{{- $isStrict = and (not (empty .Values.policy.guard)) (eq (.Values.policy.failurePolicy | default "Fail") "Fail") }}
{{- end }}
{{- range $policy := list "unselected" "unlabeled" }}
{{- with $ }}
---
# unselected rejects a pod that asks for the sidecar in a way that selects nothing. unlabeled only warns about one
# that just has annotations, because its label may have been removed on purpose.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-{{ $policy }}
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
spec:
  # It sees every pod, so an error in it must not block any.
  failurePolicy: Ignore
  matchConstraints:
    {{- include "onceward.policyScope" . | nindent 4 }}
  matchConditions:
    {{- include "onceward.notAMirrorPod" . | nindent 4 }}
    - name: has-no-sidecar
      expression: {{ printf "!%s" (include "onceward.hasSidecarName" .) | quote }}
    - name: is-not-the-helm-test
      expression: "!has(object.metadata.labels) || !('onceward.dev/test' in object.metadata.labels)"
    {{- if has .Release.Namespace (concat .Values.excludedNamespaces (list "kube-system")) }}
    - name: outside-the-release-namespace
      expression: request.namespace != '{{ .Release.Namespace }}'
    {{- end }}
  variables:
    - name: label
      expression: object.metadata.?labels[?'onceward.dev/inject'].orValue('')
    - name: annotation
      expression: object.metadata.?annotations[?'onceward.dev/inject'].orValue('unset')
    - name: requests
      expression: {{ printf "(variables.annotation == 'unset' ? [] : ['onceward.dev/inject']) + %s" (include "onceward.protectingRequests" .) | quote }}
    - name: annotationsAsk
      expression: >-
        size(variables.requests) > 0 && !(variables.annotation.lowerAscii() in {{ $off }}) &&
        !(has(object.metadata.labels) && 'onceward.dev/inject' in object.metadata.labels) &&
        !(has(namespaceObject.metadata.labels) && 'onceward.dev/inject' in namespaceObject.metadata.labels &&
          namespaceObject.metadata.labels['onceward.dev/inject'] == 'disabled')
  validations:
    {{- if eq $policy "unselected" }}
    - expression: request.namespace != '{{ .Release.Namespace }}' || variables.label != 'enabled'
      message: "pods in the injector's own namespace get no onceward sidecar: move this pod or the release to another namespace"
      reason: Forbidden
    - expression: variables.label == 'enabled' || variables.label.lowerAscii() in {{ $off }}
      messageExpression: >-
        'the label onceward.dev/inject is "' + variables.label + '", which injects no sidecar: write enabled or disabled'
      reason: Forbidden
    {{- end }}
    - expression: "!variables.annotationsAsk || variables.annotation {{ ternary "==" "!=" (eq $policy "unselected") }} 'unset'"
      messageExpression: >-
        'this pod has the annotation ' + variables.requests[0] + ' but no sidecar: add the label ' +
        'onceward.dev/inject: enabled to the pod, or onceward.dev/inject: disabled to run it unprotected'
      reason: Forbidden
{{- end }}
{{- end }}
---
# Warns about a label or an annotation that never reaches a pod. Its pods cannot be told from unrelated ones.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-misplaced
  labels:
    {{- include "onceward.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    # The defaults are written out, so that a GitOps tool sees no difference from the stored object.
    matchPolicy: Equivalent
    objectSelector: {}
    namespaceSelector:
      matchExpressions:
        {{- include "onceward.outsideExcluded" . | nindent 8 }}
    resourceRules:
      {{- range $group, $resources := dict "" (list "namespaces") "apps" (list "deployments" "statefulsets" "daemonsets") "batch" (list "jobs" "cronjobs") }}
      - operations: [CREATE, UPDATE]
        apiGroups: [{{ $group | quote }}]
        apiVersions: [v1]
        resources: {{ toJson $resources }}
        scope: "*"
      {{- end }}
  variables:
    - name: label
      expression: object.metadata.?labels[?'onceward.dev/inject'].orValue('')
    - name: annotations
      expression: >-
        has(object.metadata.annotations) ? object.metadata.annotations.filter(name, name.startsWith('onceward.dev/')) : []
    - name: template
      expression: >-
        (request.kind.kind == 'CronJob' ? dyn(object).spec.jobTemplate : dyn(object)).spec.template
  validations:
    - expression: >-
        request.kind.kind != 'Namespace' ||
        (size(variables.annotations) == 0 && (variables.label == 'enabled' || variables.label.lowerAscii() in {{ $off }}))
      message: "on a namespace, only the label onceward.dev/inject: enabled has an effect: put annotations on the pods"
    - expression: >-
        request.kind.kind == 'Namespace' ||
        (variables.annotations.all(name, variables.template.?metadata.?annotations[?name].hasValue()) &&
          (variables.label == '' || variables.template.?metadata.?labels[?'onceward.dev/inject'].hasValue()))
      message: "onceward.dev/ labels and annotations have no effect here: move them to the metadata of the pod template"
{{- range $policy, $action := dict "unselected" (ternary "Deny" "Warn" $isStrict) "unlabeled" "Warn" "misplaced" "Warn" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-{{ $policy }}
  labels:
    {{- include "onceward.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}-{{ $policy }}
  validationActions:
    - {{ $action }}
{{- end }}
{{- end }}
