{{- /* The operator binds this role to the ServiceAccounts of pods with a sidecar. The policy holdfast-own-condition limits
it to the conditions of the pod's own locks. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-sidecar
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods/status]
    verbs: [patch]
  # There is no such resource. The policy holdfast-own-condition uses this permission to recognize accounts with this role.
  - apiGroups: [holdfast.dev]
    resources: [podconditions]
    verbs: [report]
