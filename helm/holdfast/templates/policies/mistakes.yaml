{{- include "holdfast.values" . -}}
{{- if .Values.policies.injected.enabled }}
{{- /* Policies that catch a missing or misspelled inject label, and other mistakes that would let a pod run without its
lock. The webhook cannot do this, because it sees only pods with the exact label. The policies run in the API server, so
they work without the operator. */}}
{{- $ofPod := dict "pod" "dyn(object)" "around" "[]" }}
{{- $ofWorkload := dict
  "pod" "dyn(object).spec.?jobTemplate.orValue(dyn(object)).spec.template"
  "around" "[dyn(object).metadata, dyn(dyn(object).spec.?jobTemplate.?metadata.orValue({}))]" }}
{{- range $name := list "holdfast-pod-mistakes" "holdfast-pod-warnings" "holdfast-workload-warnings" }}
{{- $refuses := eq $name "holdfast-pod-mistakes" }}
{{- $isWorkload := eq $name "holdfast-workload-warnings" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  # The policy reads the keys of every pod. A pod with so many keys that CEL's cost limit is exceeded must still be
  # admitted.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      {{- if $isWorkload }}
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
      {{- else }}
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
        scope: Namespaced
      {{- end }}
  {{- include "holdfast.mistakes" (ternary $ofWorkload $ofPod $isWorkload) | nindent 2 }}
  {{- if $refuses }}
  validations:
    - expression: variables.mistake == ''
      messageExpression: variables.subject + ' ' + variables.mistake
      reason: Forbidden
  {{- else }}
    # The operator's own keys on Redis nodes differ between versions.
    - name: isRedisNode
      expression: "'holdfast.dev/node-set' in variables.labels && 'holdfast.dev/slot' in variables.labels"
    - name: ignored
      expression: variables.unknown.filter(it, it.meant == '').map(it, it.name)
    {{- if $isWorkload }}
    # Keys that are on an enclosing object but not on the pod template. Keys on both are harmless: Kubernetes and Kustomize
    # copy them.
    - name: misplaced
      expression: >-
        (variables.keys[1] + variables.keys[2]).filter(it, !(it in variables.keys[0])).map(it, string(it.kind + ' ' + it.key))
    # Annotations with malformed values. Only the webhook can check whether resource quantities fit the namespace's limits.
    - name: malformed
      expression: >-
        variables.keys[0].filter(it, it.kind == 'annotation' && it.value.trim() != '' && (
          it.key.matches('^holdfast[.]dev/sidecar-(health-)?port$')
          ? !(it.value.trim().matches('^[0-9]{1,5}$') && int(it.value.trim()) >= 1024 && int(it.value.trim()) <= 65535)
          : it.key.matches('^holdfast[.]dev/sidecar-(cpu|memory)-(request|limit)$') &&
            !it.value.trim().matches('^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[eE][-+]?[0-9]+|[numkMGTPE])?$'))
        ).map(it, string(it.key))
    {{- end }}
  validations:
    {{- if $isWorkload }}
    - expression: variables.mistake == ''
      messageExpression: "'pods will be refused: ' + variables.subject + ' ' + variables.mistake"
    - expression: variables.mistake != '' || variables.label != 'true' || size(variables.locks) > 0
      messageExpression: >-
        'pods will be refused: ' + variables.subject + ' names no lock; set the annotation holdfast.dev/locks there'
    - expression: variables.label != 'true' || variables.start in ['Always', 'WhenServing', 'Immediately', 'WhenHeld']
      messageExpression: >-
        'pods will be refused: ' + variables.subject + ' has an unknown value in holdfast.dev/start; ' +
        'write Always, Immediately or WhenHeld'
    {{- $instead := "or remove holdfast.dev/start and holdfast.dev/on-lost, and start the program with: holdfast-run LOCK -- COMMAND" }}
    - expression: >-
        variables.mistake != '' || variables.label != 'true' || variables.onLost == 'Stop' ||
        variables.start != 'WhenHeld' && !('holdfast.dev/on-lost' in variables.annotations)
      messageExpression: >-
        'pods will be refused: ' + variables.subject + (variables.start == 'WhenHeld'
          ? ' has holdfast.dev/start: WhenHeld without holdfast.dev/on-lost: Stop; set that in a Job, {{ $instead }}'
          : ' has an unsupported value in holdfast.dev/on-lost; remove that annotation')
    - expression: >-
        variables.label != 'true' || variables.onLost != 'Stop' ||
        variables.start == 'WhenHeld' && variables.pod.spec.?restartPolicy.orValue('') == 'Never'
      messageExpression: >-
        'pods will be refused: ' + variables.subject + ' has holdfast.dev/on-lost: Stop, ' +
        'which needs holdfast.dev/start: WhenHeld and restartPolicy: Never; use a Job, {{ $instead }}'
    - expression: variables.label != 'true' || size(variables.malformed) == 0
      messageExpression: >-
        'pods will be refused: ' + variables.subject + ' has a wrong value in ' + variables.malformed[0] + '; write ' +
        (variables.malformed[0].endsWith('port') ? 'one number from 1024 to 65535' : 'a quantity such as 100m or 160Mi')
    - expression: variables.isRedisNode || size(variables.misplaced) == 0
      messageExpression: >-
        request.kind.kind + ' ' + object.metadata.name + ' has the ' + variables.misplaced.join(' and the ') +
        ' outside its pod template, where Holdfast reads nothing; use spec.' +
        (request.kind.kind == 'CronJob' ? 'jobTemplate.spec.' : '') + 'template.metadata'
    {{- end }}
    - expression: variables.isRedisNode || size(variables.ignored) == 0
      messageExpression: >-
        variables.subject + ' has the ' + variables.ignored.join(' and the ') + ', which this version of Holdfast ignores; ' +
        'it reads the label holdfast.dev/inject and the annotations holdfast.dev/locks, /start, /on-lost, /sidecar-port, ' +
        '/sidecar-health-port and /sidecar-{cpu,memory}-{request,limit}'
    - expression: variables.isCopy || !variables.optsOut || variables.start != 'WhenHeld'
      messageExpression: >-
        variables.subject + ' has holdfast.dev/start: WhenHeld, but its label holdfast.dev/inject is "' + variables.label +
        '", so it works without the lock'
    - expression: "!variables.isCopy || variables.mistake != ''"
      messageExpression: >-
        variables.subject + ' has a copied sidecar without the label holdfast.dev/inject: "true", so it takes no lock' +
        (variables.sidecarWaits ? ', and with WhenHeld its containers never start; run kubectl debug without --copy-to' : '')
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
