{{- include "holdfast.values" . -}}
{{- if .Values.policies.injected.enabled }}
{{- /* Rejects a workload that has a Holdfast annotation on itself instead of on its pod template. No policy could
reject its pods, because they lack the annotation. A workload that already has this mistake can still be updated, and
workloads that a controller owns are exempt. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-workload-mistakes
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [deployments, statefulsets, daemonsets, replicasets]
        scope: Namespaced
      - apiGroups: [batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [jobs, cronjobs]
        scope: Namespaced
  matchConditions:
    - name: mentions-holdfast
      expression: >-
        [dyn(object), dyn(object).spec.?jobTemplate.orValue(dyn(object))].exists(around,
          around.?metadata.?annotations.orValue({}).exists(key, key.startsWith('holdfast.dev/')))
    - name: has-no-controller
      expression: "!object.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false))"
  variables:
    # The annotations that are missing in the pod template, first for the new object and then for the old one.
    - name: misplaced
      expression: >-
        [dyn(object), dyn(oldObject)].map(it, it == null ? [] :
          [['holdfast.dev/start', '^WhenHeld$'], ['holdfast.dev/on-lost', '^Stop$'], ['holdfast.dev/locks', '[a-z0-9]']].filter(key,
            [it, it.spec.?jobTemplate.orValue(it)].exists(around, around.?metadata.?annotations[?key[0]].orValue('').matches(key[1])) &&
            !it.spec.?jobTemplate.orValue(it).spec.template.?metadata.?annotations[?key[0]].hasValue()).map(key, key[0]))
    - name: added
      expression: variables.misplaced[0].filter(key, !(key in variables.misplaced[1]))
  validations:
    - expression: >-
        size(variables.added) == 0 ||
        !(dyn(object).spec.?jobTemplate.orValue(dyn(object)).spec.template.?metadata.?labels[?'holdfast.dev/inject'].orValue('') in ['', 'true'])
      messageExpression: >-
        request.kind.kind + ' ' + object.metadata.name + ' has the annotation ' + variables.added[0] +
        ' outside its pod template, so its pods could work without their lock; move it to spec.' +
        (request.kind.kind == 'CronJob' ? 'jobTemplate.spec.' : '') + 'template.metadata'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-workload-mistakes
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  policyName: holdfast-workload-mistakes
  validationActions: [Deny]
{{- end }}
