{{- include "holdfast.values" . -}}
{{- if .Values.policies.rolloutWarnings.enabled }}
{{- /* Makes kubectl apply warn about workload settings that are incompatible with holdfast-run. The policy cannot see
an image's ENTRYPOINT, so it also detects holdfast-run in a container's probes. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-run
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  # The policy only warns.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [deployments, statefulsets, daemonsets]
        scope: Namespaced
      - apiGroups: [batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [jobs, cronjobs]
        scope: Namespaced
  matchConditions:
    - name: asks-for-a-sidecar
      expression: >-
        dyn(object).spec.?jobTemplate.orValue(dyn(object)).spec.template.?metadata.?labels[?'holdfast.dev/inject'].orValue('') == 'true'
  variables:
    - name: pod
      expression: dyn(object).spec.?jobTemplate.orValue(dyn(object)).spec.template
    # The command lines of each container that uses holdfast-run. An absent probe has an empty command line.
    - name: supervised
      expression: >-
        variables.pod.spec.containers.map(c, {
          {{- range list "liveness" "readiness" "startup" }}
          '{{ . }}': has(c.{{ . }}Probe) ? c.{{ . }}Probe.?exec.?command.orValue(['other']).map(w, string(w)).join(' ') : '',
          {{- end }}
          'main': (c.?command.orValue([]) + c.?args.orValue([])).map(w, string(w)).join(' ')
        }).filter(c, c.exists(line, c[line].contains('holdfast-run ')))
    - name: rollsOut
      expression: >-
        request.resource.resource in ['deployments', 'statefulsets'] && size(variables.supervised) > 0
  validations:
    - expression: >-
        variables.supervised.all(c, [c.liveness, c.startup].all(line, line == '' || line.contains('-live-after')))
      message: >-
        a standby of holdfast-run has no program, so an ordinary liveness or startup probe restarts it; use the exec probe
        [holdfast-run, --live-after, 30s, LOCK, --, CHECK...], or the lock's appHealth
    - expression: >-
        !variables.rollsOut || variables.supervised.all(c, c.readiness.contains(' --ready '))
      message: >-
        holdfast-run needs the exec probe [holdfast-run, --ready, LOCK] for readiness; without one, a release that crashes
        replaces all pods, and with another one, no standby is Ready
    - expression: >-
        !variables.rollsOut || dyn(object).spec.?minReadySeconds.orValue(0) >= 15
      message: >-
        with holdfast-run, a new pod is Ready before its program has run, so a release that crashes replaces all pods; set
        minReadySeconds to 30
    - expression: >-
        !variables.rollsOut || !variables.supervised.exists(c, c.exists(line, c[line].split(' -- ')[0].contains(' --key')))
      message: >-
        the operator cannot hand a key over to try a new release; give holdfast-run a lock of mode Leader instead of --key
    - expression: >-
        size(variables.supervised) == 0 || variables.pod.metadata.?annotations[?'holdfast.dev/start'].orValue('') != 'WhenHeld'
      message: holdfast-run waits for the lock itself; remove the annotation holdfast.dev/start
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-run
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  policyName: holdfast-run
  validationActions: [Warn]
{{- end }}
