{{- include "holdfast.values" . -}}
{{- /* Lets the operator write its CA into the cluster-scoped webhook configuration. With another certificate source,
the role is kept but has no rules. Helm updates roles before webhooks but deletes objects last, so with a deleted role,
old replicas could still overwrite the new caBundle. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-operator-webhook
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
{{- if eq .Values.webhook.certificate.source "Operator" }}
rules:
  # The operator changes only caBundle. list and watch: to restore caBundle at once if a tool removes it.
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
