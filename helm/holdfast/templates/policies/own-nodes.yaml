{{- include "holdfast.values" . -}}
{{- if .Values.policies.injected.enabled }}
{{- /* Policies for the locks and the dedicated node set of a namespace with the label holdfast.dev/nodes: own. */}}
{{- $policies := dict
  "holdfast-lock-label" "Deny"
  "holdfast-lock-warnings" "Warn"
  "holdfast-own-nodes-in-use" "Deny" }}
{{- range $name, $action := $policies }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  {{- if eq $name "holdfast-lock-label" }}
  # The operator creates a node set for a lock with this label. The permission to write locks must not be enough to create a
  # node set.
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    resourceRules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [distributedlocks]
        scope: "*"
    objectSelector:
      matchLabels:
        holdfast.dev/nodes: own
  matchConditions:
    - name: adds-the-label
      expression: oldObject == null || oldObject.metadata.?labels[?'holdfast.dev/nodes'].orValue('') != 'own'
  validations:
    - expression: namespaceObject.metadata.?labels[?'holdfast.dev/nodes'].orValue('') == 'own'
      messageExpression: >-
        'the label holdfast.dev/nodes belongs on the namespace; remove it from the lock, or run kubectl label namespace ' +
        request.namespace + ' holdfast.dev/nodes=own'
      reason: Forbidden
  {{- else if eq $name "holdfast-lock-warnings" }}
  # The policy only warns.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    objectSelector: {}
    resourceRules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [distributedlocks]
        scope: "*"
    namespaceSelector:
      matchLabels:
        holdfast.dev/nodes: own
      {{- include "holdfast.webhook.namespaces" $ | nindent 6 }}
  validations:
    - expression: >-
        object.?spec.?nodeSet.hasValue() ||
        (oldObject == null && object.metadata.?labels[?'holdfast.dev/nodes'].orValue('') != 'cluster')
      messageExpression: >-
        'lock ' + object.metadata.name + " stays on the cluster's Redis, because " +
        (oldObject == null ? 'its pods run there' : 'a lock never changes its Redis nodes') +
        "; to move it to this namespace's own Redis nodes, scale its pods to zero, delete it and apply it again"
  {{- else }}
  # Without its Redis nodes, a lock is unavailable until all its pods are gone. That cannot cause a second holder, so the
  # policy may fail open.
  failurePolicy: Ignore
  # The policy runs once for each lock that the webhook has bound to the set.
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
        scope: "*"
  matchConditions:
    - name: is-the-set-own
      expression: oldObject.metadata.name == 'own'
  validations:
    # Allows the deletion if the whole namespace is being deleted, because its locks are deleted too.
    - expression: >-
        params.spec.?nodeSet.orValue('') != 'own' || params.?status.?candidates.orValue(0) == 0 ||
        has(namespaceObject.metadata.deletionTimestamp)
      messageExpression: >-
        'pods of lock ' + params.metadata.name + ' run on RedisNodeSet own, and would lose the lock; scale them to zero first'
      reason: Forbidden
  {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}
  {{- if eq $name "holdfast-own-nodes-in-use" }}
  paramRef:
    selector:
      matchLabels:
        holdfast.dev/nodes: own
    parameterNotFoundAction: Allow
  {{- end }}
  validationActions: [{{ $action }}]
{{- end }}
{{- end }}
