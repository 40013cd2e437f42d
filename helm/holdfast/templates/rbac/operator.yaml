{{- include "holdfast.values" . -}}
{{- /* The operator's permissions in the namespaces that have locks. Server-side apply needs patch, plus create for new
objects. A test checks that no permission is missing or unused. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-operator
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
  # get: for the webhook, if a pod is created right after its lock and the watch does not show the lock yet.
  - apiGroups: [holdfast.dev]
    resources: [distributedlocks, redisnodesets]
    verbs: [get, list, watch]
  # To create the RedisNodeSet `own` in a namespace with the label holdfast.dev/nodes. RBAC cannot limit the creation to a
  # name.
  - apiGroups: [holdfast.dev]
    resources: [redisnodesets]
    verbs: [create]
  - apiGroups: [holdfast.dev]
    resources: [distributedlocks/status, redisnodesets/status]
    verbs: [patch]
  # For owner references that block the owner's deletion, if the API server uses the admission plugin
  # OwnerReferencesPermissionEnforcement.
  - apiGroups: [holdfast.dev]
    resources: [distributedlocks/finalizers, redisnodesets/finalizers]
    verbs: [update]
  # Configuration and passwords of sidecars and Redis nodes. get: for the Secret of external nodes, and for a Secret that
  # the cache does not show yet. Without that read, the operator could replace a password that is in use.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, update]
  # The webhook fits the sidecar's requests and limits to the namespace.
  - apiGroups: [""]
    resources: [limitranges]
    verbs: [list]
  # The webhook looks for http_proxy and no_proxy in the ConfigMaps that a new pod takes its variables from.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
  # Services of Redis nodes and of holders. delete: when a lock no longer has exposure.service.
  - apiGroups: [""]
    resources: [services]
    verbs: [list, watch, create, patch, delete]
  # Redis nodes. The garbage collector deletes them, as it does all objects with an owner.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [list, watch, create, patch]
  # During a rollout, to find the pods of the newest revision.
  - apiGroups: [apps]
    resources: [replicasets, statefulsets]
    verbs: [get]
  # For the metric about refused pods, to check whether the workload of a FailedCreate Event still lacks pods.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get]
  # Drains evict at most one Redis node at a time. delete: when a node set has podDisruptionBudget: false.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list, watch, create, patch, delete]
  # Limit access to Redis nodes.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list, watch, create, patch]
  # The holder is the only endpoint of its Service. IPv4 and IPv6 have separate slices.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch, create, patch, delete]
  # OpenShift needs it for EndpointSlices with addresses of pods.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices/restricted]
    verbs: [create]
  # Bind the role holdfast-sidecar to the ServiceAccounts of a lock's pods. The operator can grant only permissions that it
  # has
  # itself.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    verbs: [list, watch, create, patch, delete]
  # Pod conditions show candidates and holders, and the pods of Redis nodes show their Kubernetes nodes. get: for a Redis
  # node's
  # pod before its replacement.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
  # To find the volume of a Redis node that shares its Kubernetes node with another, or a volume that was restored from a
  # backup. patch: for the label that keeps a volume out of backups, because claim templates are immutable.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, patch]
  # Replaces and moves Redis nodes by eviction, so that the disruption budget applies.
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  # The holder's label, the annotation that requests a hand-over, and conditions that a sidecar cannot correct any more.
  # This subresource accepts all three, and never changes a pod's spec.
  - apiGroups: [""]
    resources: [pods/status]
    verbs: [patch]
  # Only to bind holdfast-sidecar, which has this permission.
  - apiGroups: [holdfast.dev]
    resources: [podconditions]
    verbs: [report]
  # list: only an Event says why a workload, or the StatefulSet of a Redis node, gets no pod.
  - apiGroups: [""]
    resources: [events]
    verbs: [create, list]
{{- if .Values.watchNamespaces }}
{{- /* Include the release's namespace, because the cluster-wide node set runs there. */}}
{{- range .Values.clusterNodeSet.enabled | ternary (append .Values.watchNamespaces .Release.Namespace) .Values.watchNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-operator
  namespace: {{ . | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- else }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-operator
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: {{ .Release.Namespace }}
{{- end }}
