{{- include "holdfast.values" . -}}
{{- if .Values.policies.nodeSetInUse.enabled }}
{{- /* Rejects the deletion of a RedisNodeSet that a lock uses. A finalizer could only delay the deletion. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-node-set-in-use
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  # The policy runs once for each lock of the node set's namespace.
  paramKind:
    apiVersion: holdfast.dev/v1alpha1
    kind: DistributedLock
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [DELETE]
        resources: [redisnodesets]
        scope: Namespaced
  validations:
    # Allows the deletion if the whole namespace is being deleted, because its locks are deleted too.
    - expression: >-
        params.spec.?nodeSet.orValue('') != oldObject.metadata.name || has(namespaceObject.metadata.deletionTimestamp)
      messageExpression: >-
        'lock ' + params.metadata.name + ' votes on RedisNodeSet ' + oldObject.metadata.name +
        '; its condition InUse names such locks: delete them first'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-node-set-in-use
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  policyName: holdfast-node-set-in-use
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Deny]
{{- end }}
