{{- include "holdfast.values" . -}}
{{- /* The permissions that the operator has only in its own namespace. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-operator-own
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
  # The election of the replica that reconciles.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create, get, patch, update]
  {{- if .Values.clusterNodeSet.enabled }}
  # The cluster's RedisNodeSet. RBAC cannot limit the creation to a name.
  - apiGroups: [holdfast.dev]
    resources: [redisnodesets]
    verbs: [create]
  - apiGroups: [holdfast.dev]
    resources: [redisnodesets]
    resourceNames: [cluster]
    verbs: [patch]
  {{- end }}
  {{- if eq .Values.webhook.certificate.source "Operator" }}
  # The webhook's certificate with its CA. RBAC cannot limit the creation to a name.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  # Any replica may renew the certificate.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [holdfast-webhook-certificate]
    verbs: [get, update]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-operator-own
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: holdfast-operator-own
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: {{ .Release.Namespace }}
