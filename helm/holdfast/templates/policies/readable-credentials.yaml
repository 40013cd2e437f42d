{{- include "holdfast.values" . -}}
{{- if .Values.policies.readableCredentials.enabled }}
{{- /* Requires the author of a RedisNodeSet to have read access to the credentials Secret that it names. The operator
logs in to external Redis nodes with that Secret, so the author could otherwise make it send any Secret of the namespace
to any server. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-readable-credentials
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [redisnodesets]
        scope: Namespaced
  matchConditions:
    - name: names-a-secret
      expression: has(object.spec.external) && has(object.spec.external.credentialsSecret)
    # Updates are checked too, because the password would be sent to new addresses, or given to a new image of a Redis node
    # that the operator runs.
    - name: changes-it
      expression: >-
        oldObject == null || !has(oldObject.spec.external) || object.spec.external != oldObject.spec.external ||
        (has(object.spec.external.nodes) && object.spec != oldObject.spec)
  validations:
    - expression: >-
        authorizer.group('').resource('secrets').namespace(request.namespace)
          .name(object.spec.external.credentialsSecret).check('get').allowed()
      messageExpression: >-
        'the operator would log in to these Redis nodes with Secret ' + object.spec.external.credentialsSecret +
        ', which you may not read; you need the right to get that Secret'
      reason: Forbidden
    # The operator exposes a Redis node with `run` through a Service whose annotations the author chooses. So the author
    # must be allowed to create Services.
    - expression: >-
        !has(object.spec.external.nodes) || object.spec.external.nodes.all(name, !object.spec.external.nodes[name].run) ||
        authorizer.group('').resource('services').namespace(request.namespace).check('create').allowed()
      message: the operator would create a Service that other clusters reach; you need the right to create Services
      reason: Forbidden
    - expression: >-
        !has(object.spec.external.nodes) || object.spec.external.nodes.all(name, !object.spec.external.nodes[name].run) ||
        authorizer.group('networking.k8s.io').resource('networkpolicies').namespace(request.namespace).check('create').allowed()
      message: the operator would open a Redis node to all networks; you need the right to create NetworkPolicies
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-readable-credentials
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  policyName: holdfast-readable-credentials
  validationActions: [Deny]
{{- end }}
