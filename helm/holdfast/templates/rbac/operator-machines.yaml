{{- /* Read access to Kubernetes nodes and PersistentVolumes, which are cluster-scoped. The operator works without it,
but then moves neither Redis nodes off a shared Kubernetes node nor locks off a cordoned one. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-operator-machines
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
  # To find out whether a Redis node can move to another Kubernetes node, and which Kubernetes nodes are cordoned.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
  # To find out whether a Redis node's volume can move with it.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-operator-machines
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator-machines
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: {{ .Release.Namespace }}
