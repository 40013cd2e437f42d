---
# Source: holdfast/templates/policies/own-condition.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-own-condition
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.1.0-SNAPSHOT"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.1.0-SNAPSHOT
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [pods/status]
        scope: Namespaced
  # Applies to accounts with the role holdfast-sidecar, recognized by the otherwise unused permission to report
  # podconditions. Accounts that may also update pods/status got that permission elsewhere, and are exempt. The policy has
  # no label selector, because that would leave pods without the label unprotected. The operator is excluded, because it
  # patches the Redis pods in its own namespace.
  matchConditions:
    - name: has-the-right-from-holdfast
      expression: >-
        request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':') &&
        request.userInfo.username != 'system:serviceaccount:holdfast-system:holdfast-operator' &&
        authorizer.group('holdfast.dev').resource('podconditions').namespace(request.namespace).check('report').allowed() &&
        !authorizer.group('').resource('pods').subresource('status').namespace(request.namespace).check('update').allowed()
  # Compares all fields, so that the policy also covers fields that a later Kubernetes version adds.
  variables:
    - name: newStatus
      expression: "dyn(object).?status.orValue({})"
    - name: oldStatus
      expression: "dyn(oldObject).?status.orValue({})"
    - name: newConditions
      expression: variables.newStatus.?conditions.orValue([])
    - name: oldConditions
      expression: variables.oldStatus.?conditions.orValue([])
    - name: locks
      expression: >-
        object.metadata.?annotations[?'holdfast.dev/locks'].orValue('').split(',').map(lock, 'holdfast.dev/' + lock.trim())
    # The annotations that a sidecar writes.
    - name: tokens
      expression: >-
        variables.locks.map(lock, 'fencing-token.' + lock) + variables.locks.map(lock, 'shards.' + lock) + ['holdfast.dev/may-start']
    - name: newAnnotations
      expression: object.metadata.?annotations.orValue({})
    - name: oldAnnotations
      expression: oldObject.metadata.?annotations.orValue({})
    - name: podUid
      expression: "'authentication.kubernetes.io/pod-uid'"
    # The API server itself changes these fields.
    - name: bookkeeping
      expression: "['managedFields', 'resourceVersion', 'generation']"
    - name: judgedApart
      expression: variables.bookkeeping + ['annotations']
  validations:
    - expression: >-
        variables.podUid in request.userInfo.extra &&
        request.userInfo.extra[variables.podUid] == [object.metadata.uid]
      message: a workload may patch only the status of its own pod
      reason: Forbidden
    - expression: >-
        variables.newConditions.filter(c, !c.type.startsWith('holdfast.dev/')) ==
        variables.oldConditions.filter(c, !c.type.startsWith('holdfast.dev/'))
      message: a workload may change only the conditions holdfast.dev/<lock> of its pod
      reason: Forbidden
    - expression: >-
        variables.newConditions.all(c, !c.type.startsWith('holdfast.dev/') || c.type in variables.locks)
      message: a workload may set only the conditions of the locks in its pod's annotation holdfast.dev/locks
      reason: Forbidden
    # Checks only what the request changes. Otherwise an existing condition could keep a sidecar from giving up its lock.
    - expression: >-
        size(variables.newConditions) <= size(variables.oldConditions) ||
        size(variables.newConditions.filter(c, c.type.startsWith('holdfast.dev/'))) <= 64
      message: a pod has at most 64 conditions holdfast.dev/<lock>
      reason: Forbidden
    - expression: >-
        variables.newConditions.all(c,
          (size(c.?message.orValue('')) <= 1024 && size(c.?reason.orValue('')) <= 128 && size(c.?status.orValue('')) <= 16) ||
          c in variables.oldConditions)
      message: a condition has at most 1024 characters in its message, 128 in its reason and 16 in its status
      reason: Forbidden
    - expression: >-
        variables.newAnnotations.all(k, !k.startsWith('fencing-token.holdfast.dev/') || size(variables.newAnnotations[k]) <= 64 ||
          (k in variables.oldAnnotations && variables.newAnnotations[k] == variables.oldAnnotations[k]))
      message: the annotation of a fencing token has at most 64 characters
      reason: Forbidden
    - expression: >-
        variables.newAnnotations.all(k, !k.startsWith('shards.holdfast.dev/') || size(variables.newAnnotations[k]) <= 2048 ||
          (k in variables.oldAnnotations && variables.newAnnotations[k] == variables.oldAnnotations[k]))
      message: the annotation with a pod's shards has at most 2048 characters
      reason: Forbidden
    - expression: >-
        variables.newAnnotations[?'holdfast.dev/may-start'].orValue('') in
          ['', 'true', variables.oldAnnotations[?'holdfast.dev/may-start'].orValue('')]
      message: the annotation holdfast.dev/may-start is "true" or empty
      reason: Forbidden
    - expression: >-
        variables.newStatus.all(k, k == 'conditions' ||
          (k in variables.oldStatus && variables.newStatus[k] == variables.oldStatus[k])) &&
        variables.oldStatus.all(k, k == 'conditions' || k in variables.newStatus)
      message: a workload may change no other field of its pod's status
      reason: Forbidden
    - expression: >-
        dyn(object).metadata.all(k, k in variables.judgedApart ||
          (k in dyn(oldObject).metadata && dyn(object).metadata[k] == dyn(oldObject).metadata[k])) &&
        dyn(oldObject).metadata.all(k, k in variables.judgedApart || k in dyn(object).metadata) &&
        variables.newAnnotations.all(k, k in variables.tokens ||
          (k in variables.oldAnnotations && variables.newAnnotations[k] == variables.oldAnnotations[k])) &&
        variables.oldAnnotations.all(k, k in variables.tokens || k in variables.newAnnotations)
      message: a workload may not change its pod's metadata through the status
      reason: Forbidden
---
# Source: holdfast/templates/policies/own-condition.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-own-condition
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "0.1.0-SNAPSHOT"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.1.0-SNAPSHOT
spec:
  policyName: holdfast-own-condition
  validationActions: [Deny]
