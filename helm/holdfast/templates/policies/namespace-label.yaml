{{- include "holdfast.values" . -}}
{{- if .Values.policies.injected.enabled }}
{{- /* Policies that catch a misspelled or misplaced holdfast.dev/nodes: own label on a namespace, since the webhook
matches only the exact label. They also warn that changing the label does not move existing locks. */}}
{{- $likeTheKey := printf "(?i)^(%s)(%s)$" (include "holdfast.likePrefix" .) (include "holdfast.withOneSlip" "nodes") }}
{{- range $name := list "holdfast-namespace-mistakes" "holdfast-namespace-warnings" }}
{{- $refuses := eq $name "holdfast-namespace-mistakes" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  # The policy reads the keys of every namespace. A namespace with so many keys that CEL's cost limit is exceeded must still
  # be admitted.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [namespaces]
        scope: "*"
  matchConditions:
    # A key with a prefix that is nearly right may belong to another product, so it counts only with the value own.
    - name: is-meant-for-holdfast
      expression: >-
        dyn(object).metadata.?labels.orValue({}).exists(key, key.startsWith('holdfast.dev/')) ||
        (oldObject != null && 'holdfast.dev/nodes' in dyn(oldObject).metadata.?labels.orValue({})) ||
        [dyn(object).metadata.?labels.orValue({}), dyn(object).metadata.?annotations.orValue({})]
          .exists(texts, texts.exists(key, texts[key] == 'own' && key.matches('{{ $likeTheKey }}')))
  variables:
    - name: labels
      expression: dyn(object).metadata.?labels.orValue({})
    - name: oldLabels
      expression: "oldObject == null ? dyn({}) : dyn(oldObject).metadata.?labels.orValue({})"
    - name: unknown
      expression: >-
        variables.labels.filter(key, key != 'holdfast.dev/nodes' || !(variables.labels[key] in ['own', 'cluster']))
    # Checks only the labels that this request writes. An existing mistake must not block other changes of the namespace.
    - name: misspelled
      expression: >-
        variables.unknown.filter(key,
          (key.startsWith('holdfast.dev/') || variables.labels[key] == 'own') && key.matches('{{ $likeTheKey }}') &&
          !(key in variables.oldLabels && variables.oldLabels[key] == variables.labels[key]))
    {{- if $refuses }}
    - name: annotations
      expression: dyn(object).metadata.?annotations.orValue({})
    - name: misplaced
      expression: >-
        variables.annotations.filter(key, variables.annotations[key] == 'own' && key.matches('{{ $likeTheKey }}') &&
          !(oldObject != null && key in dyn(oldObject).metadata.?annotations.orValue({})))
  validations:
    - expression: size(variables.misspelled) == 0
      messageExpression: >-
        'Holdfast does not know the label ' + string(variables.misspelled[0]) + '=' +
        string(variables.labels[variables.misspelled[0]]) + '; write holdfast.dev/nodes=own for Redis nodes in this' +
        ' namespace, or holdfast.dev/nodes=cluster for the default'
      reason: Forbidden
    - expression: size(variables.misplaced) == 0 || variables.labels[?'holdfast.dev/nodes'].orValue('') == 'own'
      messageExpression: >-
        'Holdfast does not read the annotation ' + string(variables.misplaced[0]) + '; set the label holdfast.dev/nodes=own'
      reason: Forbidden
    {{- else }}
    - name: ignored
      expression: variables.unknown.filter(key, key.startsWith('holdfast.dev/') && !(key in variables.misspelled))
    - name: isOwn
      expression: variables.labels[?'holdfast.dev/nodes'].orValue('') == 'own'
    - name: wasOwn
      expression: variables.oldLabels[?'holdfast.dev/nodes'].orValue('') == 'own'
    - name: isServed
      expression: >-
        {{- if $.Values.watchNamespaces }}
        object.metadata.name in {{ without $.Values.watchNamespaces "kube-system" "kube-node-lease" | toJson }}
        {{- else }}
        !(object.metadata.name in ['kube-system', 'kube-node-lease', '{{ $.Release.Namespace }}'])
        {{- end }}
  validations:
    - expression: size(variables.ignored) == 0
      messageExpression: >-
        'this version of Holdfast ignores the label ' + string(variables.ignored[0]) + '=' +
        string(variables.labels[variables.ignored[0]]) + '; on a namespace, it reads only holdfast.dev/nodes=own'
    - expression: "!variables.isOwn || variables.isServed"
      message: >-
        Holdfast does not serve this namespace, so the label holdfast.dev/nodes has no effect
        {{- if $.Values.watchNamespaces }}; add it to watchNamespaces of the chart{{ end }}
    - expression: oldObject == null || !variables.isServed || !variables.isOwn || variables.wasOwn
      message: >-
        only new locks get this namespace's own Redis nodes; to move a lock that exists, scale its pods to zero, delete it
        and apply it again
    - expression: "!variables.isServed || !variables.wasOwn || variables.isOwn || size(variables.misspelled) > 0"
      message: >-
        locks that exist stay on this namespace's own Redis nodes, and new locks use the cluster's Redis; scale the pods
        of a lock to zero before you delete it and apply it again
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
  validationActions: [{{ ternary "Deny" "Warn" $refuses }}]
{{- end }}
{{- end }}
