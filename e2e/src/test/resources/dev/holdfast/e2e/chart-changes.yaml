# The objects of ChartChangesE2eTest beside the chart. RunningChart says what each namespace is for.
apiVersion: v1
kind: Namespace
metadata: {name: holdfast-e2e-values}
---
apiVersion: v1
kind: Namespace
metadata: {name: holdfast-e2e-values-own, labels: {holdfast.dev/nodes: own}}
---
apiVersion: v1
kind: Namespace
metadata: {name: holdfast-e2e-values-sets}
---
apiVersion: v1
kind: Namespace
metadata: {name: holdfast-e2e-values-dropped}
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata: {name: pay, namespace: holdfast-e2e-values}
spec: {leaseDuration: 5s, keepIdleHolder: true}
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata: {name: pay, namespace: holdfast-e2e-values-dropped}
spec: {leaseDuration: 5s}
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata: {name: pay, namespace: holdfast-e2e-values-sets}
spec: {nodeSet: shared}
---
# Only dry runs use this lock. It is never Ready, because the lease that a WhenHeld pod needs is too long for the Redis nodes.
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata: {name: gated, namespace: holdfast-e2e-values-sets}
spec: {leaseDuration: 24s, exposure: {readinessGate: Holder}}
---
apiVersion: holdfast.dev/v1alpha1
kind: RedisNodeSet
metadata: {name: shared, namespace: holdfast-e2e-values-sets}
spec: {external: {clusters: [fra, dub], endpoints: ["redis.holdfast-e2e-values-sets.svc:6379"]}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: viewer, namespace: holdfast-e2e-values}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: viewer}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: author, namespace: holdfast-e2e-values-sets}
rules: [{apiGroups: [holdfast.dev], resources: [redisnodesets], verbs: [create]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: author, namespace: holdfast-e2e-values-sets}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: author}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: author}]
---
# kubectl reads the status before it patches it. The right to patch comes from the operator.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: status-reader, namespace: holdfast-e2e-values}
rules: [{apiGroups: [""], resources: [pods, pods/status], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: status-reader, namespace: holdfast-e2e-values}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: status-reader}
subjects: [{kind: ServiceAccount, name: default, namespace: holdfast-e2e-values}]
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: holdfast-e2e-values}
value: 1234
---
# The Prometheus Operator and cert-manager do not run. These definitions only let the API server store their objects.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: podmonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  names: {kind: PodMonitor, plural: podmonitors}
  scope: Namespaced
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: prometheusrules.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  names: {kind: PrometheusRule, plural: prometheusrules}
  scope: Namespaced
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: certificates.cert-manager.io}
spec:
  group: cert-manager.io
  names: {kind: Certificate, plural: certificates}
  scope: Namespaced
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
