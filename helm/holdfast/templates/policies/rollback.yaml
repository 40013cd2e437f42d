{{- include "holdfast.values" . -}}
{{- if .Values.policies.injected.enabled }}
{{- /* Refuses a rollback to a version before the last release, which cannot run beside this version's sidecars. The
policy is still active then, because Helm updates policies last. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-rollback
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
        operations: [UPDATE]
        resources: [deployments]
        resourceNames: [holdfast-operator]
        scope: "*"
      - apiGroups: [apiextensions.k8s.io]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [customresourcedefinitions]
        resourceNames: [distributedlocks.holdfast.dev]
        scope: "*"
  matchConditions:
    - name: is-of-this-release
      expression: request.kind.kind != 'Deployment' || request.namespace == '{{ .Release.Namespace }}'
  validations:
    {{- /* The field shardHandOverTimeout came with format 7. Helm goes on to the Deployment after a refused CRD, so the
    policy also refuses the operators that could give a lock two holders. Those are of format 3 and older, and lack
    the variable HOLDFAST_WAIT_CONTAINER. */}}
    - expression: >-
        request.kind.kind == 'Deployment'
        ? dyn(object).spec.template.spec.containers.exists(c, c.?env.orValue([]).exists(e, e.name == 'HOLDFAST_WAIT_CONTAINER'))
        : has(dyn(object).spec.versions[0].schema.openAPIV3Schema.properties.spec.properties.shardHandOverTimeout)
      message: >-
        Holdfast rolls back only to the last release, c9a72772; undo this attempt with helm rollback. To go back further, stop
        all pods that use locks, and delete the ValidatingAdmissionPolicyBinding holdfast-rollback
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-rollback
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  policyName: holdfast-rollback
  validationActions: [Deny]
{{- end }}
