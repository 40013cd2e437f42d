{{- include "holdfast.values" . -}}
{{- if .Values.policies.injected.enabled }}
{{- /* Only a native sidecar counts, because the pod may have its own container of that name. */}}
{{- $hasSidecar := "object.spec.?initContainers.orValue([]).exists(c, c.name == 'holdfast' && c.?restartPolicy.orValue('') == 'Always')" }}
{{- /* Rejects opted-in pods that got no sidecar, which can happen because the webhook fails open. A policy runs in the
API server, so it is always available. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-injected
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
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
  validations:
    - expression: >-
        {{ $hasSidecar }}
      message: >-
        this pod has the label holdfast.dev/inject but no Holdfast sidecar;
        check that the operator runs (kubectl -n {{ .Release.Namespace }} get deployment holdfast-operator)
        and that the API server reaches its pods on port {{ int .Values.webhook.port }}. If only some pods are refused, the webhook has probably timed out.
        Pods {{ if .Values.watchNamespaces }}outside the namespaces {{ join ", " .Values.watchNamespaces }}{{ else }}in kube-system, kube-node-lease and {{ .Release.Namespace }}{{ end }} never get a sidecar
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-injected
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  policyName: holdfast-injected
  validationActions: [Deny]
{{- if eq .Values.webhook.failurePolicy "Ignore" }}
---
# The API server loads new policies only once a second, but new webhooks at once. So right after an installation, this
# webhook refuses the same pods. Later the policy refuses them first, with a better message.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: holdfast-injected
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    {{- include "holdfast.webhook.annotations" . | nindent 4 }}
webhooks:
  - name: operator-not-ready.holdfast.dev
    admissionReviewVersions: [v1]
    # Each call must fail, so there is no caBundle, and the operator does not serve this path.
    clientConfig:
      service:
        name: holdfast-webhook
        namespace: {{ .Release.Namespace }}
        path: /refuse
        port: 443
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
        scope: Namespaced
    objectSelector:
      matchLabels:
        holdfast.dev/inject: "true"
    namespaceSelector:
      {{- include "holdfast.webhook.namespaces" . | nindent 6 }}
    matchConditions:
      - name: has-no-sidecar
        expression: >-
          !{{ $hasSidecar }}
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: 1
{{- end }}
{{- end }}
