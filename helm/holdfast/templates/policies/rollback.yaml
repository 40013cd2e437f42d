{{- include "holdfast.values" . -}}
{{- if .Values.policies.injected.enabled }}
{{- /* Rejects a rollback to an operator or CRD that is too old for a resource in use. The policy is still active then,
because Helm deletes it only after all updates have succeeded. The operator lists those resources in the annotations of
an empty Secret. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-rollback
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  paramKind:
    # The parameter is a Secret, because the API server always watches Secrets. With another built-in kind, the API server
    # would stop its watch after an uninstall and never restart it.
    apiVersion: v1
    kind: Secret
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
        resourceNames: [distributedlocks.holdfast.dev, redisnodesets.holdfast.dev]
        scope: "*"
  matchConditions:
    - name: is-of-this-release
      expression: request.kind.kind != 'Deployment' || request.namespace == '{{ .Release.Namespace }}'
  variables:
    - name: inUse
      expression: params.metadata.?annotations.orValue({})
    - name: fields
      expression: dyn(object).spec.versions[0].schema.openAPIV3Schema.properties.spec.properties
    # Versions before 0.0.3 support neither pauses nor locks across clusters. Their charts have no version number of their
    # own.
    - name: isOld
      expression: >-
        request.kind.kind == 'Deployment'
        ? !dyn(object).spec.template.spec.containers.exists(c, c.?env.orValue([]).exists(e, e.name == 'HOLDFAST_OWN_NODE_SET'))
        : !(has(variables.fields.suspend) || variables.fields.?external.?properties.?clusters.hasValue())
    - name: paused
      expression: >-
        variables.isOld ? string(variables.inUse[?'holdfast.dev/paused-lock'].orValue(''))
        : request.kind.kind == 'Deployment' && !('pauses-shards' in object.metadata.?annotations.orValue({}))
        ? string(variables.inUse[?'holdfast.dev/paused-shards'].orValue('')) : ''
  validations:
    - expression: "!variables.isOld || !('holdfast.dev/shared-set' in variables.inUse)"
      messageExpression: >-
        'clusters share the RedisNodeSet ' + variables.inUse['holdfast.dev/shared-set'] +
        ', and this older version would give its locks a second holder; ' +
        'undo this attempt with helm rollback, delete the shared locks and sets here, and try again'
      reason: Forbidden
    - expression: variables.paused == ''
      messageExpression: >-
        'the lock ' + variables.paused + ' is paused, and this older version could never resume it; ' +
        'undo this attempt with helm rollback, resume the lock, and try again'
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
  paramRef:
    name: holdfast-rollback
    namespace: {{ .Release.Namespace }}
    parameterNotFoundAction: Allow
{{- end }}
