{{- include "holdfast.values" . -}}
{{- if .Values.policies.rolloutWarnings.enabled }}
{{- /* Makes kubectl apply warn about a Deployment or StatefulSet whose rollout cannot complete because only the holder
is Ready. */}}
{{- $instead := ", or use exposure.service instead of readinessGate" }}
{{- $policies := dict "deployments" "holdfast-deployment-rollouts" "statefulsets" "holdfast-statefulset-rollouts" }}
{{- range $resource, $name := $policies }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  # The policy only warns.
  failurePolicy: Ignore
  # Checks each lock in the workload's namespace.
  paramKind:
    apiVersion: holdfast.dev/v1alpha1
    kind: DistributedLock
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [{{ $resource }}]
        scope: Namespaced
  matchConditions:
    - name: asks-for-a-sidecar
      expression: object.spec.template.metadata.?labels[?'holdfast.dev/inject'].orValue('') == 'true'
  variables:
    - name: named
      expression: >-
        params.metadata.name in object.spec.template.metadata.?annotations[?'holdfast.dev/locks'].orValue('')
          .split(',').map(lock, lock.trim())
    - name: gated
      expression: variables.named && params.spec.?exposure.?readinessGate.orValue('Disabled') == 'Holder'
    - name: holders
      expression: int(params.spec.?holders.orValue(1))
    - name: only
      expression: "variables.holders == 1 ? 'only the holder is' : 'only ' + string(variables.holders) + ' holders are'"
    - name: replicas
      expression: int(object.spec.?replicas.orValue(1))
    - name: name
      expression: >-
        '{{ if eq $resource "deployments" }}Deployment{{ else }}StatefulSet{{ end }} ' + object.metadata.name + ' uses lock ' +
        params.metadata.name + ' with readinessGate Holder'
    - name: settings
      expression: >-
        dyn(object.spec).?{{ if eq $resource "deployments" }}strategy{{ else }}updateStrategy{{ end }}.?rollingUpdate.orValue({})
    - name: unavailable
      expression: >-
        !has(variables.settings.maxUnavailable)
        ? {{ if eq $resource "deployments" }}variables.replicas / 4{{ else }}1{{ end }}
        : type(variables.settings.maxUnavailable) == string
        ? (int(variables.settings.maxUnavailable.replace('%', '')) * variables.replicas + {{ if eq $resource "deployments" }}0{{ else }}99{{ end }}) / 100
        : int(variables.settings.maxUnavailable)
    {{- if eq $resource "deployments" }}
    - name: surge
      expression: >-
        !has(variables.settings.maxSurge)
        ? 1
        : type(variables.settings.maxSurge) == string
        ? (int(variables.settings.maxSurge.replace('%', '')) * variables.replicas + 99) / 100
        : int(variables.settings.maxSurge)
    - name: needed
      expression: >-
        variables.replicas - (variables.unavailable == 0 && variables.surge == 0 ? 1 : variables.unavailable)
  validations:
    - expression: >-
        !variables.gated || object.spec.strategy.type == 'Recreate' || variables.needed <= variables.holders
      messageExpression: >-
        variables.name + ': a rollout waits for ' + string(variables.needed) + ' of ' + string(variables.replicas) +
        ' pods to be Ready, and ' + variables.only + '; set strategy.rollingUpdate.maxUnavailable to ' +
        string(variables.replicas - variables.holders) + ' or 100%, or strategy.type to Recreate{{ $instead }}'
    {{- else }}
    - name: parallel
      expression: object.spec.?podManagementPolicy.orValue('') == 'Parallel'
  validations:
    - expression: >-
        !variables.gated || variables.replicas <= variables.holders || variables.parallel
      messageExpression: >-
        variables.name + ': each pod starts only when the previous one is Ready, and ' + variables.only + '; recreate it' +
        ' with podManagementPolicy Parallel and updateStrategy OnDelete{{ $instead }}'
    - expression: >-
        !variables.gated || !variables.parallel || object.spec.updateStrategy.type == 'OnDelete' ||
        variables.replicas <= variables.holders + 1 || variables.unavailable >= variables.replicas
      messageExpression: >-
        variables.name + ': a rollout waits for each of ' + string(variables.replicas) +
        ' pods to be Ready, and ' + variables.only + '; set updateStrategy.type to OnDelete, or, if the cluster has that' +
        ' field, updateStrategy.rollingUpdate.maxUnavailable to 100%{{ $instead }}'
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
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Warn]
{{- end }}
{{- end }}
