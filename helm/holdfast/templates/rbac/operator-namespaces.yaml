{{- include "holdfast.values" . -}}
{{- if or .Values.clusterNodeSet.enabled .Values.clusterName }}
{{- /* Read access to namespaces. It needs a ClusterRole, because a Role would be deleted together with its
namespace. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-operator-namespaces
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
  {{- if .Values.clusterName }}
  # This namespace's uid distinguishes this cluster from a copy with the same name.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [kube-system]
    verbs: [get]
  {{- end }}
  {{- if .Values.clusterNodeSet.enabled }}
  # To find out whether a namespace with locks on the cluster's Redis is gone.
  - apiGroups: [""]
    resources: [namespaces]
    {{- with .Values.watchNamespaces }}
    resourceNames:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    verbs: [get]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-operator-namespaces
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator-namespaces
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: {{ .Release.Namespace }}
{{- end }}
