{{- include "holdfast.values" . -}}
{{- /* The operator writes its CA into the webhook's configuration, which is cluster-scoped. With another source, the role
stays without rules. Helm updates roles before webhooks, but deletes objects last, so old replicas would otherwise still
have the right to overwrite the new caBundle. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-operator-webhook
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
{{- if eq .Values.webhook.certificate.source "Operator" }}
rules:
  # The operator changes only caBundle. list and watch: to write it again at once if a tool removes it.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [holdfast]
    verbs: [get, list, watch, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-operator-webhook
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator-webhook
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: {{ .Release.Namespace }}
{{- end }}
