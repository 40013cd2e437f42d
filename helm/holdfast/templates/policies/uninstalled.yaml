{{- include "holdfast.values" . -}}
{{- if .Values.policies.injected.enabled }}
{{- /* A policy that survives helm uninstall, as the locks do. It rejects pods that would run without their lock, for as
long as that lock exists. Its name includes the release, because Helm does not let another release adopt it. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-uninstalled.{{ .Release.Name }}.{{ .Release.Namespace | default "default" }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  # Without the DistributedLock CRD, the policy does nothing.
  failurePolicy: Ignore
  paramKind:
    apiVersion: holdfast.dev/v1alpha1
    kind: DistributedLock
  matchConstraints:
    # Without these defaults, Helm 4 reports a conflict with the policy that Helm 3 has left.
    matchPolicy: Equivalent
    namespaceSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
        scope: Namespaced
    objectSelector:
      matchLabels:
        holdfast.dev/inject: "true"
  matchConditions:
    - name: has-no-sidecar
      expression: "!object.spec.?initContainers.orValue([]).exists(c, c.name == 'holdfast')"
  validations:
    - expression: >-
        !object.metadata.?annotations[?'holdfast.dev/locks'].orValue('').split(',').exists(lock, lock.trim() == params.metadata.name) ||
        object.metadata.?annotations[?'holdfast.dev/start'].orValue('') != 'WhenHeld' &&
        params.spec.?exposure.?readinessGate.orValue('') != 'Holder'
      messageExpression: >-
        'this pod has the label holdfast.dev/inject but no Holdfast sidecar, so it would work without the lock ' + params.metadata.name +
        '; check that the operator runs, or install Holdfast again, or delete the lock'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-uninstalled.{{ .Release.Name }}.{{ .Release.Namespace | default "default" }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  policyName: holdfast-uninstalled.{{ .Release.Name }}.{{ .Release.Namespace | default "default" }}
  validationActions: [Deny]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
{{- end }}
