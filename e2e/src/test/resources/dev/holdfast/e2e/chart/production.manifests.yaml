# Source: holdfast/templates/operator/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-operator
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/component: operator
  policyTypes: [Ingress, Egress]
  ingress:
    # No `from`, because the API server's address is unknown.
    - ports:
        - port: webhook
    - ports:
        - port: http
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
  egress:
    # DNS, the API server, and Redis nodes.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353 # OpenShift
          protocol: UDP
        - port: 5353
          protocol: TCP
        - port: 443
        - port: 6443
        - port: 6379
    - ports:
      - port: 16443
---
# Source: holdfast/templates/operator/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast-operator
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/component: operator
---
# Source: holdfast/templates/operator/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-operator
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
imagePullSecrets:
  - name: "registry"
---
# Source: holdfast/templates/monitoring/dashboard.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast-dashboard
  namespace: "monitoring"
  labels:
    grafana_dashboard: "1"
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
  annotations:
    grafana_folder: Platform
data:
  holdfast.json:
---
# Source: holdfast/templates/rbac/operator-machines.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-operator-machines
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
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
# Source: holdfast/templates/rbac/operator-namespaces.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-operator-namespaces
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
rules:
  # To find out whether a namespace with locks on the cluster's Redis is gone.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames:
      - shop
      - billing
    verbs: [get]
---
# Source: holdfast/templates/rbac/operator-webhook.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-operator-webhook
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
---
# Source: holdfast/templates/rbac/operator.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-operator
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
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
---
# Source: holdfast/templates/rbac/sidecar.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-sidecar
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
rules:
  - apiGroups: [""]
    resources: [pods/status]
    verbs: [patch]
  # There is no such resource. The policy holdfast-own-condition uses this permission to recognize accounts with this role.
  - apiGroups: [holdfast.dev]
    resources: [podconditions]
    verbs: [report]
---
# Source: holdfast/templates/rbac/view.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
rules:
  - apiGroups: [holdfast.dev]
    resources: [distributedlocks, redisnodesets]
    verbs: [get, list, watch]
---
# Source: holdfast/templates/rbac/operator-machines.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-operator-machines
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator-machines
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: holdfast-system
---
# Source: holdfast/templates/rbac/operator-namespaces.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-operator-namespaces
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator-namespaces
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: holdfast-system
---
# Source: holdfast/templates/rbac/operator-own-namespace.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-operator-own
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
rules:
  # The election of the replica that reconciles.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create, get, patch, update]
  # The cluster's RedisNodeSet. RBAC cannot limit the creation to a name.
  - apiGroups: [holdfast.dev]
    resources: [redisnodesets]
    verbs: [create]
  - apiGroups: [holdfast.dev]
    resources: [redisnodesets]
    resourceNames: [cluster]
    verbs: [patch]
---
# Source: holdfast/templates/rbac/operator-own-namespace.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-operator-own
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: holdfast-operator-own
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: holdfast-system
---
# Source: holdfast/templates/rbac/operator.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-operator
  namespace: "shop"
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: holdfast-system
---
# Source: holdfast/templates/rbac/operator.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-operator
  namespace: "billing"
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: holdfast-system
---
# Source: holdfast/templates/rbac/operator.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-operator
  namespace: "holdfast-system"
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: holdfast-system
---
# Source: holdfast/templates/webhook/service.yaml
apiVersion: v1
kind: Service
metadata:
  name: holdfast-webhook
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  selector:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/component: operator
  ports:
    - name: https
      port: 443
      targetPort: webhook
---
# Source: holdfast/templates/operator/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: holdfast-operator
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
    app.kubernetes.io/component: operator
  annotations:
    holdfast-format: "8"
    pauses-shards: "true"
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/component: operator
  template:
    metadata:
      labels:
        team: platform
        app.kubernetes.io/name: holdfast
        app.kubernetes.io/instance: holdfast
        app.kubernetes.io/version: "VERSION"
        app.kubernetes.io/managed-by: Helm
        helm.sh/chart: holdfast-VERSION
        app.kubernetes.io/component: operator
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "true"
        kubectl.kubernetes.io/default-container: operator
    spec:
      serviceAccountName: holdfast-operator
      imagePullSecrets:
        - name: registry
      # Otherwise a Service holdfast-x in this namespace would set HOLDFAST_X_PORT.
      enableServiceLinks: false
      # The image sets the user, or OpenShift does.
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      priorityClassName: "system-cluster-critical"
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - effect: NoSchedule
          key: platform
          operator: Exists
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: node-role.kubernetes.io/platform
                operator: Exists
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: operator
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: DoNotSchedule
      containers:
        - name: operator
          image: registry.example/holdfast/operator@sha256:1111111111111111111111111111111111111111111111111111111111111111
          imagePullPolicy: Always
          env:
            - name: HOLDFAST_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: HOLDFAST_POD
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: HOLDFAST_SIDECAR_IMAGE
              value: registry.example/holdfast/sidecar:1.2.3
            - name: HOLDFAST_SIDECAR_PULL_POLICY
              value: IfNotPresent
            - name: HOLDFAST_SIDECAR_LOG_LEVEL
              value: "WARN"
            - name: HOLDFAST_SIDECAR_RESUME
              value: "true"
            - name: HOLDFAST_WAIT_CONTAINER
              value: "true"
            - name: HOLDFAST_SIDECAR_RESOURCES
              value: "{\"limits\":{\"cpu\":\"200m\",\"memory\":\"160Mi\"},\"requests\":{\"cpu\":\"10m\",\"memory\":\"48Mi\"}}"
            - name: HOLDFAST_SIDECAR_AUTO_CPU
              value: "true"
            - name: HOLDFAST_CLUSTER_NODE_SET
              value: "{\"image\":\"registry.example/valkey@sha256:2222222222222222222222222222222222222222222222222222222222222222\",\"imagePullSecrets\":[{\"name\":\"registry\"}],\"nodes\":3,\"podAnnotations\":{},\"podDisruptionBudget\":true,\"podLabels\":{},\"pods\":5000,\"scheduling\":{\"priorityClassName\":\"platform\",\"spread\":\"Required\"},\"storage\":{\"size\":\"1Gi\"},\"tls\":\"Enabled\"}"
            - name: HOLDFAST_OWN_NODE_SET
              value: "{\"image\":\"registry.example/valkey@sha256:2222222222222222222222222222222222222222222222222222222222222222\",\"nodes\":3,\"podAnnotations\":{},\"podDisruptionBudget\":true,\"podLabels\":{},\"scheduling\":{\"priorityClassName\":\"platform\",\"spread\":\"Required\"},\"storage\":{\"size\":\"1Gi\"},\"tls\":\"Enabled\"}"
            - name: HOLDFAST_LOG_LEVEL
              value: "INFO,io.javaoperatorsdk=DEBUG"
            - name: HOLDFAST_SECRET_PROPAGATION_TIMEOUT
              value: "2m"
            - name: HOLDFAST_WATCH_NAMESPACES
              value: "shop,billing"
            - name: HOLDFAST_WEBHOOK_CERTIFICATE
              value: /etc/holdfast/webhook-certificate
          ports:
            - name: webhook
              containerPort: 9443
            - name: http
              containerPort: 8080
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 200m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - name: webhook-certificate
              mountPath: /etc/holdfast/webhook-certificate
              readOnly: true
      volumes:
        - name: webhook-certificate
          secret:
            secretName: "holdfast-webhook-tls"
            # Without the Secret, replicas must still start, to report that it is missing.
            optional: true
            items:
              - key: tls.crt
                path: tls.crt
              - key: tls.key
                path: tls.key
---
# Source: holdfast/templates/webhook/cert-manager.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: holdfast-webhook
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  secretName: holdfast-webhook-tls
  dnsNames:
    - holdfast-webhook.holdfast-system.svc
    - holdfast-webhook.holdfast-system
    - holdfast-webhook.holdfast-system.svc.cluster.local
  duration: 2160h
  usages:
    - digital signature
    - server auth
  privateKey:
    algorithm: ECDSA
    size: 256
    encoding: PKCS8
    rotationPolicy: Always
  issuerRef:
    group: cert-manager.io
    kind: ClusterIssuer
    name: "platform-ca"
---
# Source: holdfast/templates/webhook/configuration.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
  annotations:
    admissions.enforcer/disabled: "true"
    # cert-manager's cainjector adds the caBundle.
    cert-manager.io/inject-ca-from: holdfast-system/holdfast-webhook
webhooks:
  - name: inject.holdfast.dev
    admissionReviewVersions: [v1]
    clientConfig:
      service:
        name: holdfast-webhook
        namespace: holdfast-system
        path: /mutate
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
    # The operator's own pods must start without the webhook.
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-system
            - kube-node-lease
            - holdfast-system
        - key: kubernetes.io/metadata.name
          operator: In
          values:
            - shop
            - billing
    failurePolicy: Fail
    matchPolicy: Equivalent
    reinvocationPolicy: IfNeeded
    sideEffects: None
    timeoutSeconds: 10
  # Binds a new lock to its namespace's own node set. Only namespaces labelled holdfast.dev/nodes=own depend on this
  # webhook.
  - name: own-nodes.holdfast.dev
    admissionReviewVersions: [v1]
    clientConfig:
      service:
        name: holdfast-webhook
        namespace: holdfast-system
        path: /mutate
        port: 443
    rules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE]
        resources: [distributedlocks]
        scope: Namespaced
    namespaceSelector:
      matchLabels:
        holdfast.dev/nodes: own
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-system
            - kube-node-lease
            - holdfast-system
        - key: kubernetes.io/metadata.name
          operator: In
          values:
            - shop
            - billing
    matchConditions:
      - name: names-no-node-set
        expression: "!object.?spec.?nodeSet.hasValue()"
    # A lock that was admitted without the webhook would stay on the cluster's Redis, because nodeSet is immutable.
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: 10
  # Keeps the nodeSet that the webhook above has set. The lock's manifest lacks that field, so kubectl replace would remove
  # it. This webhook selects by the lock's label, because the namespace may have lost its label meanwhile.
  - name: keep-nodes.holdfast.dev
    admissionReviewVersions: [v1]
    clientConfig:
      service:
        name: holdfast-webhook
        namespace: holdfast-system
        path: /mutate
        port: 443
    rules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [UPDATE]
        resources: [distributedlocks]
        scope: Namespaced
    # The selector also matches if only the old version of the lock has the label.
    objectSelector:
      matchLabels:
        holdfast.dev/nodes: own
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-system
            - kube-node-lease
            - holdfast-system
        - key: kubernetes.io/metadata.name
          operator: In
          values:
            - shop
            - billing
    matchConditions:
      - name: leaves-out-the-node-set
        expression: oldObject.?spec.?nodeSet.hasValue() && !object.?spec.?nodeSet.hasValue()
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: 10
  # Keeps a node set without TLS as it is. A switch from client-side to server-side apply drops the fields that the manifest
  # lacks, so the API server fills in the default of tls, and would then refuse that as a change.
  - name: keep-tls.holdfast.dev
    admissionReviewVersions: [v1]
    clientConfig:
      service:
        name: holdfast-webhook
        namespace: holdfast-system
        path: /mutate
        port: 443
    rules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [UPDATE]
        resources: [redisnodesets]
        scope: Namespaced
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-system
            - kube-node-lease
            - holdfast-system
        - key: kubernetes.io/metadata.name
          operator: In
          values:
            - shop
            - billing
    matchConditions:
      - name: turns-tls-on
        expression: oldObject.spec.tls in ['Disabled', 'Off'] && object.spec.tls == 'Enabled'
      # Whoever sends a value becomes a manager of its field, so a request for TLS never matches.
      - name: nobody-sent-the-value
        expression: >-
          has(object.metadata.managedFields) &&
          !object.metadata.managedFields.exists(entry, entry.?fieldsV1[?'f:spec'][?'f:tls'].hasValue())
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: 10
---
# Source: holdfast/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: holdfast-sidecars
  namespace: holdfast-system
  labels:
    release: kube-prometheus-stack
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  namespaceSelector:
    matchNames:
      - shop
      - billing
  selector:
    matchLabels:
      holdfast.dev/inject: "true"
  podMetricsEndpoints:
    - port: holdfast-health
      path: /metrics
      interval: 30s
      relabelings:
        - sourceLabels: [__meta_kubernetes_namespace]
          targetLabel: namespace
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: pod
---
# Source: holdfast/templates/monitoring/podmonitors.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: holdfast-operator
  namespace: holdfast-system
  labels:
    release: kube-prometheus-stack
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  namespaceSelector:
    matchNames:
      - holdfast-system
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/component: operator
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: 30s
      relabelings:
        - sourceLabels: [__meta_kubernetes_namespace]
          targetLabel: namespace
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: pod
---
# Source: holdfast/templates/monitoring/prometheusrule.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: holdfast
  namespace: holdfast-system
  labels:
    release: kube-prometheus-stack
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  groups:
    - name: holdfast-locks
      rules:
        - alert: HoldfastLockWithoutHolder
          annotations:
            description: Pods campaign for lock {{ $labels.lock }} in namespace {{ $labels.namespace
              }}, and a quorum of its Redis nodes votes, but no pod has held the lock for
              two minutes. The work of the holder has stopped. The conditions holdfast.dev/{{
              $labels.lock }} of the pods say why they do not hold the lock, for example because
              the application is not healthy.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastlockwithoutholder
            summary: No pod holds lock {{ $labels.namespace }}/{{ $labels.lock }}
          expr: |-
            sum by (namespace, lock) (holdfast_lock_held) == 0
            unless on (namespace, lock)
            max by (namespace, lock) (max_over_time(holdfast_lock_valid_seconds[15m])) > 60
            unless on (namespace, lock)
            min by (namespace, lock) (holdfast_lock_state{state="NoQuorum"}) == 1
            unless on (namespace, lock)
            max by (namespace, lock) (holdfast_lock_suspended) == 1
            unless on (namespace, lock)
            min by (namespace, lock) (max by (cluster, namespace, lock) (holdfast_lock_held_elsewhere)) == 1
          for: 2m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastLockNotReady
          annotations:
            description: Lock {{ $labels.lock }} in namespace {{ $labels.namespace }} has
              not been Ready for five minutes. New pods may wait for it or be refused, and
              changes to it may have no effect. The condition Ready of the lock says why.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastlocknotready
            summary: Lock {{ $labels.namespace }}/{{ $labels.lock }} is not Ready{{ with $labels.cluster
              }} in cluster {{ . }}{{ end }}
          expr: |-
            max by (cluster, namespace, lock) (
              label_replace(holdfast_lock_not_ready, "namespace", "$1", "resource_namespace", "(.+)")
            )
          for: 5m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastPodsRefused
          annotations:
            description: For five minutes, {{ $labels.workload }} in namespace {{ $labels.namespace
              }} has lacked pods, because a quota, a policy or a webhook refused them. Its
              work stops when its last pod ends. kubectl holdfast check shows the reason.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastpodsrefused
            summary: New pods of {{ $labels.workload }} in namespace {{ $labels.namespace
              }} are refused{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          expr: |-
            max by (cluster, namespace, workload) (
              label_replace(holdfast_workload_pods_refused, "namespace", "$1", "resource_namespace", "(.+)")
            )
          for: 5m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastPodsPending
          annotations:
            description: All pods of lock {{ $labels.lock }} in namespace {{ $labels.namespace
              }} have been Pending for ten minutes, so none of them does its work, even if
              a sidecar holds the lock. Their Events say why, for example that an image cannot
              be pulled or no Kubernetes node fits.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastpodspending
            summary: No pod of lock {{ $labels.namespace }}/{{ $labels.lock }} starts{{ with
              $labels.cluster }} in cluster {{ . }}{{ end }}
          expr: |-
            max by (cluster, namespace, lock) (
              label_replace(holdfast_lock_pods_pending, "namespace", "$1", "resource_namespace", "(.+)")
            )
          for: 10m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastHolderWithoutWorker
          annotations:
            description: All workers in the holders of {{ $value }} locks have ended or are
              silent, and no other pod takes over, so their work has stopped. The condition
              Degraded of each lock names the pod, and so does kubectl holdfast why -A. Read
              the log of its application, and then delete the pod.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastholderwithoutworker
            summary: '{{ $value }} locks are held by a pod without a worker'
          expr: max(holdfast_locks_without_worker) > 0
          for: 2m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastPodWithoutSidecar
          annotations:
            description: '{{ $value }} pods name locks, but their sidecar is missing or does
              not run. They can hold no lock, and an application that does not ask its sidecar
              works without a lock. kubectl holdfast check names the pods. Read the log of
              the sidecar, or recreate the pod.'
            runbook_url: https://wiki.example/holdfast/alerts#holdfastpodwithoutsidecar
            summary: '{{ $value }} pods run without their sidecar'
          expr: max(holdfast_pods_without_sidecar) > 0
          for: 2m
          labels:
            severity: warning
            team: platform
        - alert: HoldfastTooManyHolders
          annotations:
            description: '{{ $value }} pods report at every scrape that they hold lock {{
              $labels.lock }} in namespace {{ $labels.namespace }}, which is more than the
              lock allows. The pods use different Redis nodes, or Redis nodes have lost data.
              Scale the workload of the lock to one pod. Then compare the Redis nodes that
              its pods use.'
            runbook_url: https://wiki.example/holdfast/alerts#holdfasttoomanyholders
            summary: '{{ $value }} pods report that they hold lock {{ $labels.namespace }}/{{
              $labels.lock }}'
          expr: |-
            count by (namespace, lock) (
              min_over_time(holdfast_lock_held[1m]) == 1 and holdfast_lock_held == 1
            ) > on (namespace, lock) max by (namespace, lock) (holdfast_lock_holders)
          for: 2m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastLeadershipFlaps
          annotations:
            description: Holders of lock {{ $labels.lock }} in namespace {{ $labels.namespace
              }} have lost it {{ $value | printf "%.0f" }} times in 15 minutes, because it
              was not renewed in time. Check the round trips of its Redis nodes and the CPU
              of its pods. A longer leaseDuration tolerates longer delays.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastleadershipflaps
            summary: Lock {{ $labels.namespace }}/{{ $labels.lock }} is lost repeatedly
          expr: |-
            sum by (namespace, lock) (increase(holdfast_lock_transitions_total{event="lost", reason="lost"}[15m])) >= 3
            unless on (namespace, lock) max_over_time(holdfast_lock_shards[15m])
          labels:
            severity: critical
            team: platform
        - alert: HoldfastLeaseLost
          annotations:
            description: Pod {{ $labels.pod }} in namespace {{ $labels.namespace }} held lock
              {{ $labels.lock }} and could not renew it in time. The pod was frozen or had
              too little CPU, or too few Redis nodes answered. Its last work may overlap with
              that of the next holder, unless the resource checks fencing tokens. Check the
              pod's log and its Kubernetes node at that time.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastleaselost
            summary: Pod {{ $labels.namespace }}/{{ $labels.pod }}{{ with $labels.cluster
              }} in cluster {{ . }}{{ end }} lost lock {{ $labels.lock }} without releasing
              it
          expr: sum by (cluster, namespace, lock, pod) (increase(holdfast_lock_transitions_total{event="lost",
            reason="lost"}[10m])) > 0
          labels:
            severity: warning
            team: platform
        - alert: HoldfastHandOverDelayed
          annotations:
            description: Pod {{ $labels.pod }} in namespace {{ $labels.namespace }} has been
              asked to give up lock {{ $labels.lock }}, or a shard of it, over five minutes
              ago. Its work has not stopped, so no other pod can start. If the work hangs,
              delete the pod.
            runbook_url: https://wiki.example/holdfast/alerts#holdfasthandoverdelayed
            summary: Pod {{ $labels.namespace }}/{{ $labels.pod }}{{ with $labels.cluster
              }} in cluster {{ . }}{{ end }} delays a hand-over of lock {{ $labels.lock }}
          expr: max by (cluster, namespace, lock, pod) (holdfast_lock_handover_wait_seconds)
            > 300
          labels:
            severity: warning
            team: platform
        - alert: HoldfastMutexLeaseLost
          annotations:
            description: '{{ $value | printf "%.0f" }} leases on keys of lock {{ $labels.lock
              }} in namespace {{ $labels.namespace }} have ended in 10 minutes with the reason
              {{ $labels.reason }}. The reason is lost if too few Redis nodes renewed a key
              in time, and max-hold if it was held longer than maxHold. The callers may have
              continued their work without the lock. The logs of the sidecars name the keys.'
            runbook_url: https://wiki.example/holdfast/alerts#holdfastmutexleaselost
            summary: Keys of lock {{ $labels.namespace }}/{{ $labels.lock }} were lost or
              held too long
          expr: |-
            sum by (namespace, lock, reason) (increase(holdfast_lock_leases_ended_total{reason=~"lost|max-hold"}[10m])) > 0
            unless on (namespace, lock) max_over_time(holdfast_lock_held[10m])
            unless on (namespace, lock) max_over_time(holdfast_lock_shards[10m])
          labels:
            severity: warning
            team: platform
        - alert: HoldfastRenewalsMissed
          annotations:
            description: '{{ $value | humanizePercentage }} of the renewals of lock {{ $labels.lock
              }} in namespace {{ $labels.namespace }} had no quorum. A lease is at risk when
              a renewal has failed and less than half of the lease is left. It is lost if
              no renewal succeeds before it ends. Compare the round trips of the Redis nodes
              with the time-out, which is a tenth of leaseDuration and at most 0.5 s.'
            runbook_url: https://wiki.example/holdfast/alerts#holdfastrenewalsmissed
            summary: '{{ $value | humanizePercentage }} of the renewals of lock {{ $labels.namespace
              }}/{{ $labels.lock }} miss a quorum'
          expr: |-
            sum by (namespace, lock) (rate(holdfast_lock_renewals_total{outcome="missed"}[10m]))
            / sum by (namespace, lock) (rate(holdfast_lock_renewals_total[10m])) > 0.05
            and on (namespace, lock) rate(holdfast_lock_renewals_total{outcome="missed"}[5m]) > 0
            and on (namespace, lock) holdfast_lock_renewals_total
          for: 10m
          labels:
            severity: warning
            team: platform
    - name: holdfast-shards
      rules:
        - alert: HoldfastShardsWithoutOwner
          annotations:
            description: '{{ $value }} shards of lock {{ $labels.lock }} in namespace {{ $labels.namespace
              }} have had no owner for more than a minute, so their work has stopped. The
              condition Held of the lock names them. No application asks for shards, or all
              that ask want no more.'
            runbook_url: https://wiki.example/holdfast/alerts#holdfastshardswithoutowner
            summary: '{{ $value }} shards of lock {{ $labels.namespace }}/{{ $labels.lock
              }} have no owner'
          expr: |-
            count by (namespace, lock) (
              max by (namespace, lock, shard) (max_over_time(holdfast_shard_held[1m])) == 0
              and on (namespace, lock, shard) holdfast_shard_held offset 1m
              and on (namespace, lock, shard) (
                count by (namespace, lock, shard) (holdfast_shard_held)
                == on (namespace, lock) group_left () count by (namespace, lock) (holdfast_lock_shards)
              )
            )
            unless on (namespace, lock)
            min by (namespace, lock) (holdfast_lock_participation{state="NoQuorum"}) == 1
            unless on (namespace, lock)
            max by (namespace, lock) (max_over_time(holdfast_lock_participation{state="Suspended"}[1m])) == 1
          for: 30s
          labels:
            severity: critical
            team: platform
        - alert: HoldfastShardChangesOwner
          annotations:
            description: Shard {{ $labels.shard }} of lock {{ $labels.lock }} in namespace
              {{ $labels.namespace }} has changed its owner {{ $value }} times in 10 minutes.
              Probably a poison message in it crashes one owner after the other. The other
              shards of those pods move too, so let kubectl holdfast why name the shard. The
              logs of the crashed applications show their last work.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastshardchangesowner
            summary: Shard {{ $labels.shard }} of lock {{ $labels.namespace }}/{{ $labels.lock
              }} changes its owner again and again
          expr: |-
            floor(sum by (namespace, lock, shard) (
              (
                (max_over_time(holdfast_shard_acquisitions_total[10m]) unless holdfast_shard_acquisitions_total offset 10m)
                and on (namespace, pod) max_over_time(process_start_time_seconds[10m]) > time() - 600
              )
              or increase(holdfast_shard_acquisitions_total[10m])
            )) > 5
            unless on (namespace, lock)
            (
              max by (namespace, lock) (sum by (namespace, lock, shard) (floor(increase(holdfast_shard_abandonments_total[10m])))) < 3
              and on (namespace, lock) (
                (max_over_time(holdfast_lock_shards[10m]) unless holdfast_lock_shards)
                or (holdfast_lock_shards unless holdfast_lock_shards offset 10m)
              )
            )
          labels:
            severity: critical
            team: platform
        - alert: HoldfastShardHasTwoOwners
          annotations:
            description: '{{ $value }} pods report at every scrape that they own shard {{
              $labels.shard }} of lock {{ $labels.lock }} in namespace {{ $labels.namespace
              }}. The pods use different Redis nodes, or Redis nodes have lost data. Scale
              the workload of the lock to one pod. Then compare the Redis nodes that its pods
              use.'
            runbook_url: https://wiki.example/holdfast/alerts#holdfastshardhastwoowners
            summary: '{{ $value }} pods report that they own shard {{ $labels.shard }} of
              lock {{ $labels.namespace }}/{{ $labels.lock }}'
          expr: |-
            count by (namespace, lock, shard) (
              min_over_time(holdfast_shard_held[1m]) == 1 and holdfast_shard_held == 1
            ) > 1
          for: 2m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastShardCountsDiffer
          annotations:
            description: Some pods divide lock {{ $labels.lock }} in namespace {{ $labels.namespace
              }} into {{ $value }} shards, and others into fewer. Only the pods that came
              first get shards, and the others do no work. Delete the pods whose number is
              not that of the lock.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastshardcountsdiffer
            summary: The pods of lock {{ $labels.namespace }}/{{ $labels.lock }} have different
              numbers of shards
          expr: max by (namespace, lock) (holdfast_lock_shards) != min by (namespace, lock)
            (holdfast_lock_shards)
          for: 5m
          labels:
            severity: warning
            team: platform
    - name: holdfast-keys
      rules:
        - alert: HoldfastOrphanedKeys
          annotations:
            description: A container of pod {{ $labels.pod }} has restarted, and {{ $value
              }} keys with autoRenew were not used since. The sidecar keeps them, because
              another container may rely on them. If none does, delete the pod.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastorphanedkeys
            summary: Pod {{ $labels.namespace }}/{{ $labels.pod }} may hold keys of lock {{
              $labels.lock }} for a dead process
          expr: sum by (cluster, namespace, pod, lock) (holdfast_orphaned_keys) > 0
          labels:
            severity: warning
            team: platform
        - alert: HoldfastKeyStuck
          annotations:
            description: Calls for a key of lock {{ $labels.lock }} in namespace {{ $labels.namespace
              }} have been waiting or timing out for {{ $value | humanizeDuration }}, and
              the key has had no new holder. kubectl holdfast keys names the key and its holder.
              If that work hangs, end its database transaction, and run kubectl holdfast revoke.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastkeystuck
            summary: A key of lock {{ $labels.namespace }}/{{ $labels.lock }} is stuck
          expr: max by (namespace, lock) (holdfast_key_blocked_seconds) >= 60
          for: 1m
          labels:
            severity: warning
            team: platform
    - name: holdfast-nodes
      rules:
        - alert: HoldfastNoQuorum
          annotations:
            description: No pod reaches more than {{ $value }} voting Redis nodes of node
              set {{ $labels.node_set }} in namespace {{ $labels.namespace }}, which is less
              than a quorum. No lock on this node set can be acquired or renewed. status.nodes
              of the RedisNodeSet has the reason for each Redis node. Do not restart Redis
              nodes that still vote.{{ with $labels.cluster }} This is the view of cluster
              {{ . }}. Other clusters that share the node set may still have a quorum.{{ end
              }}
            runbook_url: https://wiki.example/holdfast/alerts#holdfastnoquorum
            summary: Node set {{ $labels.namespace }}/{{ $labels.node_set }} has no quorum{{
              with $labels.cluster }} in cluster {{ . }}{{ end }}
          expr: |-
            max by (cluster, namespace, node_set) (holdfast_nodes{state="Voting"})
            < max by (cluster, namespace, node_set) (holdfast_nodes_needed)
          for: 1m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastNodeSetNotReady
          annotations:
            description: Node set {{ $labels.node_set }} in namespace {{ $labels.namespace
              }} has not been Ready for five minutes. Its Redis nodes do not start, or too
              few of them vote, so its locks cannot be acquired. The condition Ready of the
              RedisNodeSet says why.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastnodesetnotready
            summary: Node set {{ $labels.namespace }}/{{ $labels.node_set }} is not Ready{{
              with $labels.cluster }} in cluster {{ . }}{{ end }}
          expr: |-
            max by (cluster, namespace, node_set) (
              label_replace(holdfast_node_set_not_ready, "namespace", "$1", "resource_namespace", "(.+)")
            )
          for: 5m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastConfigurationRefused
          annotations:
            description: A change has not taken effect on node set {{ $labels.node_set }}
              in namespace {{ $labels.namespace }}. The set has refused a value under clusterNodeSet
              in the chart, or the API server refuses one of its objects. Locks keep working
              with the old configuration. The condition Configured or UpToDate of the RedisNodeSet
              says what was refused.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastconfigurationrefused
            summary: The configuration of node set {{ $labels.namespace }}/{{ $labels.node_set
              }} is refused{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          expr: |-
            max by (cluster, namespace, node_set) (
              label_replace(holdfast_node_set_configuration_refused, "namespace", "$1", "resource_namespace", "(.+)")
            )
          for: 5m
          labels:
            severity: warning
            team: platform
        - alert: HoldfastPodWithoutQuorum
          annotations:
            description: Pod {{ $labels.pod }} in namespace {{ $labels.namespace }} reaches
              only {{ $value }} voting Redis nodes of node set {{ $labels.node_set }}, while
              another pod reaches a quorum. This pod cannot hold locks on the node set. Check
              the network of its Kubernetes node, and the NetworkPolicies between the pod
              and the Redis nodes.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastpodwithoutquorum
            summary: Pod {{ $labels.namespace }}/{{ $labels.pod }}{{ with $labels.cluster
              }} in cluster {{ . }}{{ end }} reaches no quorum of node set {{ $labels.node_set
              }}
          expr: |-
            (
              sum by (cluster, namespace, node_set, pod) (holdfast_nodes{state="Voting"})
              < sum by (cluster, namespace, node_set, pod) (holdfast_nodes_needed)
            )
            and on (cluster, namespace, node_set)
            (
              max by (cluster, namespace, node_set) (holdfast_nodes{state="Voting"})
              >= max by (cluster, namespace, node_set) (holdfast_nodes_needed)
            )
          for: 5m
          labels:
            severity: warning
            team: platform
        - alert: HoldfastNoSpareNode
          annotations:
            description: Redis node {{ $labels.node }} of node set {{ $labels.node_set }}
              in namespace {{ $labels.namespace }} does not vote, and the other Redis nodes
              are exactly a quorum. Locks keep working, but they stop if another Redis node
              fails. Repair this Redis node before you drain Kubernetes nodes or change the
              node set.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastnosparenode
            summary: Redis node {{ $labels.node }} of {{ $labels.namespace }}/{{ $labels.node_set
              }} does not vote{{ with $labels.cluster }} in cluster {{ . }}{{ end }}, and
              no other may fail
          expr: |-
            max by (cluster, namespace, node_set, node) (holdfast_node_state{state="Voting"}) == 0
            and on (cluster, namespace, node_set)
            (
              max by (cluster, namespace, node_set) (holdfast_nodes{state="Voting"})
              == max by (cluster, namespace, node_set) (holdfast_nodes_needed)
            )
          for: 5m
          labels:
            severity: warning
            team: platform
        - alert: HoldfastNodeNotVoting
          annotations:
            description: Redis node {{ $labels.node }} of node set {{ $labels.node_set }}
              in namespace {{ $labels.namespace }} has not voted for 15 minutes. Another Redis
              node may still fail without harm. status.nodes of the RedisNodeSet says whether
              this Redis node is unreachable or repeatedly loses its data.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastnodenotvoting
            summary: Redis node {{ $labels.node }} of {{ $labels.namespace }}/{{ $labels.node_set
              }} does not vote{{ with $labels.cluster }} in cluster {{ . }}{{ end }}
          expr: |-
            max by (cluster, namespace, node_set, node) (holdfast_node_state{state="Voting"}) == 0
            and on (cluster, namespace, node_set)
            (
              max by (cluster, namespace, node_set) (holdfast_nodes{state="Voting"})
              > max by (cluster, namespace, node_set) (holdfast_nodes_needed)
            )
          for: 15m
          labels:
            severity: warning
            team: platform
        - alert: HoldfastMajorityOnOneMachine
          annotations:
            description: For 30 minutes, one Kubernetes node has run a majority of the Redis
              nodes of a node set, and the operator could not move them apart. If this Kubernetes
              node fails, all holders of the set lose their locks. The condition NodesSpread
              of the RedisNodeSet names the Kubernetes node and the Redis nodes, and says
              why they stay.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastmajorityononemachine
            summary: The quorum of {{ $value }} node sets depends on one Kubernetes node
          expr: max(holdfast_crowded_node_sets) > 0
          for: 30m
          labels:
            severity: warning
            team: platform
        - alert: HoldfastNodesExhausted
          annotations:
            description: The namespace at fault may acquire no lock, and others depend on
              a small reserve. The condition CapacitySufficient of the RedisNodeSet cluster
              names that namespace. Stop its application, or make the Redis nodes larger.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastnodesexhausted
            summary: The memory or the connections of the cluster's Redis are used up
          expr: max(holdfast_exhausted_node_sets) > 0
          labels:
            severity: critical
            team: platform
        - alert: HoldfastClockRecovery
          annotations:
            description: '{{ if $labels.node }}Redis node {{ $labels.node }} of node set {{
              $labels.node_set }} in namespace {{ $labels.namespace }}{{ else }}A Redis node
              that the operator runs{{ end }} votes again after a majority of Redis nodes
              had lost their data or were unreachable. Locks stayed exclusive, but fencing
              tokens rise only if the wall clocks were right. Find out why a majority failed
              at once, and compare the tokens if a clock was wrong.'
            runbook_url: https://wiki.example/holdfast/alerts#holdfastclockrecovery
            summary: '{{ if $labels.node }}Redis node {{ $labels.node }} of {{ $labels.namespace
              }}/{{ $labels.node_set }}{{ else }}A Redis node{{ end }} votes again after the
              loss of a majority'
          expr: |-
            sum by (namespace, node_set, node) (increase(holdfast_node_clock_recoveries_total[1h])) > 0
            or sum(increase(holdfast_operator_clock_recoveries_total[1h])) > 0
          labels:
            severity: warning
            team: platform
        - alert: HoldfastPodConditionsFail
          annotations:
            description: The sidecars of {{ $value }} pods in namespace {{ $labels.namespace
              }} cannot write the conditions of their pods. Locks keep working, but Services,
              status and Events follow the holder late or not at all. The API server is unreachable,
              or the RoleBinding that the operator creates is missing.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastpodconditionsfail
            summary: '{{ $value }} pods in namespace {{ $labels.namespace }}{{ with $labels.cluster
              }} in cluster {{ . }}{{ end }} cannot show which locks they hold'
          expr: |-
            count by (cluster, namespace) (
              increase(holdfast_pod_condition_failures_total[10m]) > 0 and holdfast_pod_condition_failures_total
            )
          for: 15m
          labels:
            severity: warning
            team: platform
    - name: holdfast-operator
      rules:
        - alert: HoldfastOperatorNotLeading
          annotations:
            description: For three minutes, no replica of the operator has reconciled, or
              Prometheus has reached none. Pods still acquire locks and hand them over, but
              Services do not follow the holders, and new locks and node sets do not become
              Ready. Check the pods of the operator, and the Lease holdfast-operator in its
              namespace.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastoperatornotleading
            summary: No replica of the operator reconciles
          expr: sum(holdfast_operator_leading) == 0 or absent(holdfast_operator_leading)
          for: 3m
          labels:
            severity: critical
            team: platform
        - alert: HoldfastOperatorCachesStale
          annotations:
            description: For minutes, a watch of this replica has mostly been down, and its
              log names it. Pods still acquire locks and hand them over. If all replicas are
              affected, changes take no effect, and Services may not follow the holders. Check
              the API server, and the network between it and this pod.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastoperatorcachesstale
            summary: The operator's replica {{ $labels.pod }} does not see changes in the
              cluster
          expr: avg_over_time(holdfast_operator_caches_current[2m]) < 0.5 and holdfast_operator_caches_current
          for: 2m
          labels:
            severity: warning
            team: platform
        - alert: HoldfastAdmissionsFail
          annotations:
            description: In five minutes, {{ $value | printf "%.0f" }} pods that need a sidecar
              were denied because the operator failed to decide. Their workloads get no new
              pods. The log of the operator has the reason.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastadmissionsfail
            summary: The operator fails to admit pods
          expr: |-
            sum(
              (
                holdfast_admissions_total{decision="deny", reason="failure"}
                unless holdfast_admissions_total offset 5m
                unless on (namespace, pod) (process_start_time_seconds < time() - 300 unless process_start_time_seconds offset 5m)
              )
              or increase(holdfast_admissions_total{decision="deny", reason="failure"}[5m])
            ) >= 3
          labels:
            severity: critical
            team: platform
        - alert: HoldfastReconciliationsFail
          annotations:
            description: For 15 minutes, reconciliations of a {{ $labels.kind }} have ended
              with {{ $labels.exception }}. The operator keeps trying, but changes to the
              resource have no effect. The log of the operator names the resource.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastreconciliationsfail
            summary: Reconciliations of {{ $labels.kind }} fail with {{ $labels.exception
              }}
          expr: sum by (kind, exception) (rate(operator_sdk_reconciliations_failed_total[5m]))
            > 0
          for: 15m
          labels:
            severity: warning
            team: platform
        - alert: HoldfastReconciliationsPileUp
          annotations:
            description: The reconcile queue of kind {{ $labels.kind }} has not been empty
              for 15 minutes. It always had at least {{ $value }} resources. Changes take
              effect late. Check the CPU of the operator, the duration of reconciliations,
              and the API server.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastreconciliationspileup
            summary: The reconcile queue of {{ $labels.kind }} is never empty
          expr: |-
            min_over_time(operator_sdk_reconciliations_queue_size_distributedlock[10m]) > 0
            and operator_sdk_reconciliations_queue_size_distributedlock
            or min_over_time(operator_sdk_reconciliations_queue_size_redisnodeset[10m]) > 0
            and operator_sdk_reconciliations_queue_size_redisnodeset
          for: 5m
          labels:
            severity: warning
            team: platform
        - alert: HoldfastHeapNearlyFull
          annotations:
            description: The heap in pod {{ $labels.pod }} of namespace {{ $labels.namespace
              }} has been at least {{ $value | humanizePercentage }} full for 15 minutes.
              For the operator, raise the memory limit, of which the heap is a third. For
              a sidecar, close event streams that no client reads.
            runbook_url: https://wiki.example/holdfast/alerts#holdfastheapnearlyfull
            summary: The heap of {{ $labels.namespace }}/{{ $labels.pod }} is nearly full
          expr: |-
            min_over_time(jvm_memory_used_bytes{area="heap"}[15m]) / jvm_memory_max_bytes{area="heap"} > 0.9
            and on (instance) (holdfast_nodes_needed or holdfast_operator_leading)
          for: 5m
          labels:
            severity: warning
            team: platform
---
# Source: holdfast/templates/policies/injected.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-injected
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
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
        object.spec.?initContainers.orValue([]).exists(c, c.name == 'holdfast' && c.?restartPolicy.orValue('') == 'Always')
      message: >-
        this pod has the label holdfast.dev/inject but no Holdfast sidecar;
        check that the operator runs (kubectl -n holdfast-system get deployment holdfast-operator)
        and that the API server reaches its pods on port 9443. If only some pods are refused, the webhook has probably timed out.
        Pods outside the namespaces shop, billing never get a sidecar
      reason: Forbidden
---
# Source: holdfast/templates/policies/misplaced.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-workload-mistakes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [deployments, statefulsets, daemonsets, replicasets]
        scope: Namespaced
      - apiGroups: [batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [jobs, cronjobs]
        scope: Namespaced
  matchConditions:
    - name: mentions-holdfast
      expression: >-
        [dyn(object), dyn(object).spec.?jobTemplate.orValue(dyn(object))].exists(around,
          around.?metadata.?annotations.orValue({}).exists(key, key.startsWith('holdfast.dev/')))
    - name: has-no-controller
      expression: "!object.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false))"
  variables:
    # The annotations that are missing in the pod template, first for the new object and then for the old one.
    - name: misplaced
      expression: >-
        [dyn(object), dyn(oldObject)].map(it, it == null ? [] :
          [['holdfast.dev/start', '^WhenHeld$'], ['holdfast.dev/on-lost', '^Stop$'], ['holdfast.dev/locks', '[a-z0-9]']].filter(key,
            [it, it.spec.?jobTemplate.orValue(it)].exists(around, around.?metadata.?annotations[?key[0]].orValue('').matches(key[1])) &&
            !it.spec.?jobTemplate.orValue(it).spec.template.?metadata.?annotations[?key[0]].hasValue()).map(key, key[0]))
    - name: added
      expression: variables.misplaced[0].filter(key, !(key in variables.misplaced[1]))
  validations:
    - expression: >-
        size(variables.added) == 0 ||
        !(dyn(object).spec.?jobTemplate.orValue(dyn(object)).spec.template.?metadata.?labels[?'holdfast.dev/inject'].orValue('') in ['', 'true'])
      messageExpression: >-
        request.kind.kind + ' ' + object.metadata.name + ' has the annotation ' + variables.added[0] +
        ' outside its pod template, so its pods could work without their lock; move it to spec.' +
        (request.kind.kind == 'CronJob' ? 'jobTemplate.spec.' : '') + 'template.metadata'
      reason: Forbidden
---
# Source: holdfast/templates/policies/mistakes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-pod-mistakes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # The policy reads the keys of every pod. A pod with so many keys that CEL's cost limit is exceeded must still be
  # admitted.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
        scope: Namespaced
  matchConditions:
    # A copy by kubectl debug may have neither labels nor annotations, but it has the volumes.
    - name: mentions-holdfast
      expression: >-
        ([dyn(dyn(object).?metadata.orValue({}))] + []).exists(m,
          [m.?labels.orValue({}), m.?annotations.orValue({})].exists(keys, keys.exists(key,
            key.matches('(?i)^([^/]*[.])?holdfast[.]dev/|^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(inject.|.?nject|.inject|niject|i.?ject|i.nject|ijnect|in.?ect|in.ject|inejct|inj.?ct|inj.ect|injcet|inje.?t|inje.ct|injetc|injec.?|injec.t|injection|locks.|.?ocks|.locks|olcks|l.?cks|l.ocks|lcoks|lo.?ks|lo.cks|lokcs|loc.?s|loc.ks|locsk|lock.?|lock.s|start.|.?tart|.start|tsart|s.?art|s.tart|satrt|st.?rt|st.art|strat|sta.?t|sta.rt|statr|star.?|star.t|on-lost.|.?n-lost|.on-lost|no-lost|o.?-lost|o.n-lost|o-nlost|on.?lost|on.-lost|onl-ost|on-.?ost|on-.lost|on-olst|on-l.?st|on-l.ost|on-lsot|on-lo.?t|on-lo.st|on-lots|on-los.?|on-los.t)$')))) ||
        dyn(object).spec.?volumes.orValue([]).exists(v, v.name == 'holdfast' &&
          v.?projected.?sources.orValue([]).exists(s, s.?serviceAccountToken.?path.orValue('') == 'kubernetes/token'))
  variables:
    - name: pod
      expression: >-
        dyn(object)
    - name: subject
      expression: >-
        request.kind.kind == 'Pod' ? 'this pod' : 'the pod template of ' + request.kind.kind + ' ' + object.metadata.name
    - name: labels
      expression: dyn(variables.pod.?metadata.?labels.orValue({}))
    - name: annotations
      expression: dyn(variables.pod.?metadata.?annotations.orValue({}))
    - name: label
      expression: string(variables.labels[?'holdfast.dev/inject'].orValue(''))
    - name: locks
      expression: >-
        string(variables.annotations[?'holdfast.dev/locks'].orValue('')).split(',').map(lock, lock.trim()).filter(lock, lock != '')
    - name: start
      expression: string(variables.annotations[?'holdfast.dev/start'].orValue('Always'))
    - name: onLost
      expression: string(variables.annotations[?'holdfast.dev/on-lost'].orValue(''))
    - name: refusals
      expression: "['false', 'disabled', 'no', 'off', '0']"
    - name: optsOut
      expression: variables.label.lowerAscii() in variables.refusals
    # The label and annotation keys that are meant for Holdfast: first those of the pod, then those of the enclosing objects.
    - name: keys
      expression: >-
        ([dyn(variables.pod.?metadata.orValue({}))] + []).map(m,
          m.?labels.orValue({}).map(key, {'kind': 'label', 'key': string(key), 'value': string(m.labels[key])}) +
          m.?annotations.orValue({}).map(key, {'kind': 'annotation', 'key': string(key), 'value': string(m.annotations[key])})
        ).map(found, found.filter(it, it.key.matches('(?i)^([^/]*[.])?holdfast[.]dev/|^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(inject.|.?nject|.inject|niject|i.?ject|i.nject|ijnect|in.?ect|in.ject|inejct|inj.?ct|inj.ect|injcet|inje.?t|inje.ct|injetc|injec.?|injec.t|injection|locks.|.?ocks|.locks|olcks|l.?cks|l.ocks|lcoks|lo.?ks|lo.cks|lokcs|loc.?s|loc.ks|locsk|lock.?|lock.s|start.|.?tart|.start|tsart|s.?art|s.tart|satrt|st.?rt|st.art|strat|sta.?t|sta.rt|statr|star.?|star.t|on-lost.|.?n-lost|.on-lost|no-lost|o.?-lost|o.n-lost|o-nlost|on.?lost|on.-lost|onl-ost|on-.?ost|on-.lost|on-olst|on-l.?st|on-l.ost|on-lsot|on-lo.?t|on-lo.st|on-lots|on-los.?|on-los.t)$')))
    - name: known
      expression: >-
        '^label (holdfast[.]dev/inject|holder[.]holdfast[.]dev/.+)$|' +
        '^annotation (holdfast[.]dev/(locks|start|on-lost|node-sets|shard-counts|cannot-resume|may-start)|(fencing-token|shards|resign|rollout|named|requested|failed|nudge)[.]holdfast[.]dev/.+)$|' +
        '^annotation holdfast[.]dev/sidecar-(port|health-port|(cpu|memory)-(request|limit))$'
    # `meant` is set if an unknown key looks like a misspelling, and the correct key does not already give the pod that
    # setting. Any other unknown key may belong to a newer version, so it must not block a pod after a rollback.
    - name: unknown
      expression: >-
        variables.keys[0].filter(it, !(it.kind + ' ' + it.key).matches(variables.known)).map(it, {
          'name': string(it.kind + ' ' + it.key),
          'meant':
            it.key.matches('(?i)(/|^holdfast.dev.?)(locks.|.?ocks|.locks|olcks|l.?cks|l.ocks|lcoks|lo.?ks|lo.cks|lokcs|loc.?s|loc.ks|locsk|lock.?|lock.s)$') &&
            it.value.split(',').exists(lock, lock.trim() != '' && !(lock.trim() in variables.locks))
            ? 'annotation holdfast.dev/locks'
            : variables.start != 'WhenHeld' && (it.value.matches('(?i)^when.?held$') ||
              variables.label == 'true' && it.value.lowerAscii() != 'always' &&
              it.key.matches('(?i)(/|^holdfast.dev.?)(start.|.?tart|.start|tsart|s.?art|s.tart|satrt|st.?rt|st.art|strat|sta.?t|sta.rt|statr|star.?|star.t)$'))
            ? 'annotation holdfast.dev/start'
            : variables.onLost != 'Stop' && it.value.lowerAscii() == 'stop' &&
              it.key.matches('(?i)(/|^holdfast.dev.?)(on-lost.|.?n-lost|.on-lost|no-lost|o.?-lost|o.n-lost|o-nlost|on.?lost|on.-lost|onl-ost|on-.?ost|on-.lost|on-olst|on-l.?st|on-l.ost|on-lsot|on-lo.?t|on-lo.st|on-lots|on-los.?|on-los.t)$')
            ? 'annotation holdfast.dev/on-lost'
            : variables.label != 'true' && it.value != '' && !(it.value.lowerAscii() in variables.refusals) &&
              it.key.matches('(?i)(/|^holdfast.dev.?)(inject.|.?nject|.inject|niject|i.?ject|i.nject|ijnect|in.?ect|in.ject|inejct|inj.?ct|inj.ect|injcet|inje.?t|inje.ct|injetc|injec.?|injec.t|injection)$')
            ? 'label holdfast.dev/inject'
            : ''})
    - name: misspelled
      expression: variables.unknown.filter(it, it.meant != '')
    # The containers that an earlier injection has left in a copied pod.
    - name: sidecars
      expression: >-
        variables.pod.spec.?initContainers.orValue([]).filter(c,
          c.name == 'holdfast' && c.?volumeMounts.orValue([]).exists(m, m.mountPath == '/etc/holdfast'))
    - name: environment
      expression: dyn(variables.sidecars[?0].?env.orValue([]))
    - name: sidecarWaits
      expression: variables.environment.exists(e, e.name == 'HOLDFAST_START' && e.?value.orValue('') == 'WhenHeld')
    - name: isCopy
      expression: size(variables.sidecars) > 0 && variables.label != 'true'
    - name: volumes
      expression: variables.pod.spec.?volumes.orValue([]).filter(v, has(v.projected) && has(v.projected.sources))
    - name: wasWhenHeld
      expression: >-
        variables.volumes.exists(v, v.name == 'holdfast' &&
          v.projected.sources.exists(s, s.?downwardAPI.?items.orValue([]).exists(item, item.path == 'when-held')))
    - name: mountsOtherLocks
      expression: >-
        variables.volumes.exists(v, v.name == 'holdfast-locks' && variables.locks.exists(lock,
          !v.projected.sources.exists(s, s.?secret.?name.orValue('') == 'holdfast-' + lock + '-lock')))
    # Why the pod must not be created; empty if it may. Only the first reason is reported, because one mistake often causes
    # several.
    - name: mistake
      expression: >-
        variables.isCopy
        ? (variables.environment.exists(e, e.name == 'HOLDFAST_INJECT_LABEL') ? '' :
          'is a copy of a pod with the sidecar of an older version, which would take the lock unseen; ' +
          'recreate the original first, or run kubectl debug without --copy-to')
        : variables.optsOut
        ? ''
        : size(variables.misspelled) > 0
        ? 'has the ' + variables.misspelled[0].name + ', which Holdfast does not read; write the ' + variables.misspelled[0].meant
        : variables.label != '' && variables.label != 'true'
        ? 'has the label holdfast.dev/inject: "' + variables.label + '"; write "true", or "false" to run without a lock'
        : variables.label == '' && variables.wasWhenHeld
        ? 'is a copy of a pod with holdfast.dev/start: WhenHeld and has no sidecar, so it would work without the lock; ' +
          'run kubectl debug without --copy-to'
        : variables.label == '' && (size(variables.locks) > 0 || !(variables.start in ['', 'Always']))
        ? 'has the annotation holdfast.dev/' + (size(variables.locks) > 0 ? 'locks' : 'start') + ' but no label holdfast.dev/inject; ' +
          'set that label to "true" beside the annotation, on the pod template, or to "false" to run without a lock'
        : size(variables.sidecars) > 0 && (variables.mountsOtherLocks || variables.start == 'WhenHeld' && !variables.sidecarWaits)
        ? 'has a copied sidecar that does not match holdfast.dev/locks or holdfast.dev/start; ' +
          'remove the init container "holdfast" and the volumes "holdfast" and "holdfast-locks"'
        : size(variables.sidecars) > 0 && variables.onLost == 'Stop' && !variables.environment.exists(e, e.name == 'HOLDFAST_STOP_WITHIN')
        ? 'has holdfast.dev/on-lost: Stop, but a sidecar that would not stop it; ' +
          'wait until the operator is upgraded, or remove the init container "holdfast" from a copy'
        : ''
  validations:
    - expression: variables.mistake == ''
      messageExpression: variables.subject + ' ' + variables.mistake
      reason: Forbidden
---
# Source: holdfast/templates/policies/mistakes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-pod-warnings
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # The policy reads the keys of every pod. A pod with so many keys that CEL's cost limit is exceeded must still be
  # admitted.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
        scope: Namespaced
  matchConditions:
    # A copy by kubectl debug may have neither labels nor annotations, but it has the volumes.
    - name: mentions-holdfast
      expression: >-
        ([dyn(dyn(object).?metadata.orValue({}))] + []).exists(m,
          [m.?labels.orValue({}), m.?annotations.orValue({})].exists(keys, keys.exists(key,
            key.matches('(?i)^([^/]*[.])?holdfast[.]dev/|^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(inject.|.?nject|.inject|niject|i.?ject|i.nject|ijnect|in.?ect|in.ject|inejct|inj.?ct|inj.ect|injcet|inje.?t|inje.ct|injetc|injec.?|injec.t|injection|locks.|.?ocks|.locks|olcks|l.?cks|l.ocks|lcoks|lo.?ks|lo.cks|lokcs|loc.?s|loc.ks|locsk|lock.?|lock.s|start.|.?tart|.start|tsart|s.?art|s.tart|satrt|st.?rt|st.art|strat|sta.?t|sta.rt|statr|star.?|star.t|on-lost.|.?n-lost|.on-lost|no-lost|o.?-lost|o.n-lost|o-nlost|on.?lost|on.-lost|onl-ost|on-.?ost|on-.lost|on-olst|on-l.?st|on-l.ost|on-lsot|on-lo.?t|on-lo.st|on-lots|on-los.?|on-los.t)$')))) ||
        dyn(object).spec.?volumes.orValue([]).exists(v, v.name == 'holdfast' &&
          v.?projected.?sources.orValue([]).exists(s, s.?serviceAccountToken.?path.orValue('') == 'kubernetes/token'))
  variables:
    - name: pod
      expression: >-
        dyn(object)
    - name: subject
      expression: >-
        request.kind.kind == 'Pod' ? 'this pod' : 'the pod template of ' + request.kind.kind + ' ' + object.metadata.name
    - name: labels
      expression: dyn(variables.pod.?metadata.?labels.orValue({}))
    - name: annotations
      expression: dyn(variables.pod.?metadata.?annotations.orValue({}))
    - name: label
      expression: string(variables.labels[?'holdfast.dev/inject'].orValue(''))
    - name: locks
      expression: >-
        string(variables.annotations[?'holdfast.dev/locks'].orValue('')).split(',').map(lock, lock.trim()).filter(lock, lock != '')
    - name: start
      expression: string(variables.annotations[?'holdfast.dev/start'].orValue('Always'))
    - name: onLost
      expression: string(variables.annotations[?'holdfast.dev/on-lost'].orValue(''))
    - name: refusals
      expression: "['false', 'disabled', 'no', 'off', '0']"
    - name: optsOut
      expression: variables.label.lowerAscii() in variables.refusals
    # The label and annotation keys that are meant for Holdfast: first those of the pod, then those of the enclosing objects.
    - name: keys
      expression: >-
        ([dyn(variables.pod.?metadata.orValue({}))] + []).map(m,
          m.?labels.orValue({}).map(key, {'kind': 'label', 'key': string(key), 'value': string(m.labels[key])}) +
          m.?annotations.orValue({}).map(key, {'kind': 'annotation', 'key': string(key), 'value': string(m.annotations[key])})
        ).map(found, found.filter(it, it.key.matches('(?i)^([^/]*[.])?holdfast[.]dev/|^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(inject.|.?nject|.inject|niject|i.?ject|i.nject|ijnect|in.?ect|in.ject|inejct|inj.?ct|inj.ect|injcet|inje.?t|inje.ct|injetc|injec.?|injec.t|injection|locks.|.?ocks|.locks|olcks|l.?cks|l.ocks|lcoks|lo.?ks|lo.cks|lokcs|loc.?s|loc.ks|locsk|lock.?|lock.s|start.|.?tart|.start|tsart|s.?art|s.tart|satrt|st.?rt|st.art|strat|sta.?t|sta.rt|statr|star.?|star.t|on-lost.|.?n-lost|.on-lost|no-lost|o.?-lost|o.n-lost|o-nlost|on.?lost|on.-lost|onl-ost|on-.?ost|on-.lost|on-olst|on-l.?st|on-l.ost|on-lsot|on-lo.?t|on-lo.st|on-lots|on-los.?|on-los.t)$')))
    - name: known
      expression: >-
        '^label (holdfast[.]dev/inject|holder[.]holdfast[.]dev/.+)$|' +
        '^annotation (holdfast[.]dev/(locks|start|on-lost|node-sets|shard-counts|cannot-resume|may-start)|(fencing-token|shards|resign|rollout|named|requested|failed|nudge)[.]holdfast[.]dev/.+)$|' +
        '^annotation holdfast[.]dev/sidecar-(port|health-port|(cpu|memory)-(request|limit))$'
    # `meant` is set if an unknown key looks like a misspelling, and the correct key does not already give the pod that
    # setting. Any other unknown key may belong to a newer version, so it must not block a pod after a rollback.
    - name: unknown
      expression: >-
        variables.keys[0].filter(it, !(it.kind + ' ' + it.key).matches(variables.known)).map(it, {
          'name': string(it.kind + ' ' + it.key),
          'meant':
            it.key.matches('(?i)(/|^holdfast.dev.?)(locks.|.?ocks|.locks|olcks|l.?cks|l.ocks|lcoks|lo.?ks|lo.cks|lokcs|loc.?s|loc.ks|locsk|lock.?|lock.s)$') &&
            it.value.split(',').exists(lock, lock.trim() != '' && !(lock.trim() in variables.locks))
            ? 'annotation holdfast.dev/locks'
            : variables.start != 'WhenHeld' && (it.value.matches('(?i)^when.?held$') ||
              variables.label == 'true' && it.value.lowerAscii() != 'always' &&
              it.key.matches('(?i)(/|^holdfast.dev.?)(start.|.?tart|.start|tsart|s.?art|s.tart|satrt|st.?rt|st.art|strat|sta.?t|sta.rt|statr|star.?|star.t)$'))
            ? 'annotation holdfast.dev/start'
            : variables.onLost != 'Stop' && it.value.lowerAscii() == 'stop' &&
              it.key.matches('(?i)(/|^holdfast.dev.?)(on-lost.|.?n-lost|.on-lost|no-lost|o.?-lost|o.n-lost|o-nlost|on.?lost|on.-lost|onl-ost|on-.?ost|on-.lost|on-olst|on-l.?st|on-l.ost|on-lsot|on-lo.?t|on-lo.st|on-lots|on-los.?|on-los.t)$')
            ? 'annotation holdfast.dev/on-lost'
            : variables.label != 'true' && it.value != '' && !(it.value.lowerAscii() in variables.refusals) &&
              it.key.matches('(?i)(/|^holdfast.dev.?)(inject.|.?nject|.inject|niject|i.?ject|i.nject|ijnect|in.?ect|in.ject|inejct|inj.?ct|inj.ect|injcet|inje.?t|inje.ct|injetc|injec.?|injec.t|injection)$')
            ? 'label holdfast.dev/inject'
            : ''})
    - name: misspelled
      expression: variables.unknown.filter(it, it.meant != '')
    # The containers that an earlier injection has left in a copied pod.
    - name: sidecars
      expression: >-
        variables.pod.spec.?initContainers.orValue([]).filter(c,
          c.name == 'holdfast' && c.?volumeMounts.orValue([]).exists(m, m.mountPath == '/etc/holdfast'))
    - name: environment
      expression: dyn(variables.sidecars[?0].?env.orValue([]))
    - name: sidecarWaits
      expression: variables.environment.exists(e, e.name == 'HOLDFAST_START' && e.?value.orValue('') == 'WhenHeld')
    - name: isCopy
      expression: size(variables.sidecars) > 0 && variables.label != 'true'
    - name: volumes
      expression: variables.pod.spec.?volumes.orValue([]).filter(v, has(v.projected) && has(v.projected.sources))
    - name: wasWhenHeld
      expression: >-
        variables.volumes.exists(v, v.name == 'holdfast' &&
          v.projected.sources.exists(s, s.?downwardAPI.?items.orValue([]).exists(item, item.path == 'when-held')))
    - name: mountsOtherLocks
      expression: >-
        variables.volumes.exists(v, v.name == 'holdfast-locks' && variables.locks.exists(lock,
          !v.projected.sources.exists(s, s.?secret.?name.orValue('') == 'holdfast-' + lock + '-lock')))
    # Why the pod must not be created; empty if it may. Only the first reason is reported, because one mistake often causes
    # several.
    - name: mistake
      expression: >-
        variables.isCopy
        ? (variables.environment.exists(e, e.name == 'HOLDFAST_INJECT_LABEL') ? '' :
          'is a copy of a pod with the sidecar of an older version, which would take the lock unseen; ' +
          'recreate the original first, or run kubectl debug without --copy-to')
        : variables.optsOut
        ? ''
        : size(variables.misspelled) > 0
        ? 'has the ' + variables.misspelled[0].name + ', which Holdfast does not read; write the ' + variables.misspelled[0].meant
        : variables.label != '' && variables.label != 'true'
        ? 'has the label holdfast.dev/inject: "' + variables.label + '"; write "true", or "false" to run without a lock'
        : variables.label == '' && variables.wasWhenHeld
        ? 'is a copy of a pod with holdfast.dev/start: WhenHeld and has no sidecar, so it would work without the lock; ' +
          'run kubectl debug without --copy-to'
        : variables.label == '' && (size(variables.locks) > 0 || !(variables.start in ['', 'Always']))
        ? 'has the annotation holdfast.dev/' + (size(variables.locks) > 0 ? 'locks' : 'start') + ' but no label holdfast.dev/inject; ' +
          'set that label to "true" beside the annotation, on the pod template, or to "false" to run without a lock'
        : size(variables.sidecars) > 0 && (variables.mountsOtherLocks || variables.start == 'WhenHeld' && !variables.sidecarWaits)
        ? 'has a copied sidecar that does not match holdfast.dev/locks or holdfast.dev/start; ' +
          'remove the init container "holdfast" and the volumes "holdfast" and "holdfast-locks"'
        : size(variables.sidecars) > 0 && variables.onLost == 'Stop' && !variables.environment.exists(e, e.name == 'HOLDFAST_STOP_WITHIN')
        ? 'has holdfast.dev/on-lost: Stop, but a sidecar that would not stop it; ' +
          'wait until the operator is upgraded, or remove the init container "holdfast" from a copy'
        : ''
    # The operator's own keys on Redis nodes differ between versions.
    - name: isRedisNode
      expression: "'holdfast.dev/node-set' in variables.labels && 'holdfast.dev/slot' in variables.labels"
    - name: ignored
      expression: variables.unknown.filter(it, it.meant == '').map(it, it.name)
  validations:
    - expression: variables.isRedisNode || size(variables.ignored) == 0
      messageExpression: >-
        variables.subject + ' has the ' + variables.ignored.join(' and the ') + ', which this version of Holdfast ignores; ' +
        'it reads the label holdfast.dev/inject and the annotations holdfast.dev/locks, /start, /on-lost, /sidecar-port, ' +
        '/sidecar-health-port and /sidecar-{cpu,memory}-{request,limit}'
    - expression: variables.isCopy || !variables.optsOut || variables.start != 'WhenHeld'
      messageExpression: >-
        variables.subject + ' has holdfast.dev/start: WhenHeld, but its label holdfast.dev/inject is "' + variables.label +
        '", so it works without the lock'
    - expression: "!variables.isCopy || variables.mistake != ''"
      messageExpression: >-
        variables.subject + ' has a copied sidecar without the label holdfast.dev/inject: "true", so it takes no lock' +
        (variables.sidecarWaits ? ', and with WhenHeld its containers never start; run kubectl debug without --copy-to' : '')
---
# Source: holdfast/templates/policies/mistakes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-workload-warnings
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # The policy reads the keys of every pod. A pod with so many keys that CEL's cost limit is exceeded must still be
  # admitted.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [deployments, statefulsets, daemonsets, replicasets]
        scope: Namespaced
      - apiGroups: [batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [jobs, cronjobs]
        scope: Namespaced
  matchConditions:
    # A copy by kubectl debug may have neither labels nor annotations, but it has the volumes.
    - name: mentions-holdfast
      expression: >-
        ([dyn(dyn(object).spec.?jobTemplate.orValue(dyn(object)).spec.template.?metadata.orValue({}))] + [dyn(object).metadata, dyn(dyn(object).spec.?jobTemplate.?metadata.orValue({}))]).exists(m,
          [m.?labels.orValue({}), m.?annotations.orValue({})].exists(keys, keys.exists(key,
            key.matches('(?i)^([^/]*[.])?holdfast[.]dev/|^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(inject.|.?nject|.inject|niject|i.?ject|i.nject|ijnect|in.?ect|in.ject|inejct|inj.?ct|inj.ect|injcet|inje.?t|inje.ct|injetc|injec.?|injec.t|injection|locks.|.?ocks|.locks|olcks|l.?cks|l.ocks|lcoks|lo.?ks|lo.cks|lokcs|loc.?s|loc.ks|locsk|lock.?|lock.s|start.|.?tart|.start|tsart|s.?art|s.tart|satrt|st.?rt|st.art|strat|sta.?t|sta.rt|statr|star.?|star.t|on-lost.|.?n-lost|.on-lost|no-lost|o.?-lost|o.n-lost|o-nlost|on.?lost|on.-lost|onl-ost|on-.?ost|on-.lost|on-olst|on-l.?st|on-l.ost|on-lsot|on-lo.?t|on-lo.st|on-lots|on-los.?|on-los.t)$')))) ||
        dyn(object).spec.?jobTemplate.orValue(dyn(object)).spec.template.spec.?volumes.orValue([]).exists(v, v.name == 'holdfast' &&
          v.?projected.?sources.orValue([]).exists(s, s.?serviceAccountToken.?path.orValue('') == 'kubernetes/token'))
  variables:
    - name: pod
      expression: >-
        dyn(object).spec.?jobTemplate.orValue(dyn(object)).spec.template
    - name: subject
      expression: >-
        request.kind.kind == 'Pod' ? 'this pod' : 'the pod template of ' + request.kind.kind + ' ' + object.metadata.name
    - name: labels
      expression: dyn(variables.pod.?metadata.?labels.orValue({}))
    - name: annotations
      expression: dyn(variables.pod.?metadata.?annotations.orValue({}))
    - name: label
      expression: string(variables.labels[?'holdfast.dev/inject'].orValue(''))
    - name: locks
      expression: >-
        string(variables.annotations[?'holdfast.dev/locks'].orValue('')).split(',').map(lock, lock.trim()).filter(lock, lock != '')
    - name: start
      expression: string(variables.annotations[?'holdfast.dev/start'].orValue('Always'))
    - name: onLost
      expression: string(variables.annotations[?'holdfast.dev/on-lost'].orValue(''))
    - name: refusals
      expression: "['false', 'disabled', 'no', 'off', '0']"
    - name: optsOut
      expression: variables.label.lowerAscii() in variables.refusals
    # The label and annotation keys that are meant for Holdfast: first those of the pod, then those of the enclosing objects.
    - name: keys
      expression: >-
        ([dyn(variables.pod.?metadata.orValue({}))] + [dyn(object).metadata, dyn(dyn(object).spec.?jobTemplate.?metadata.orValue({}))]).map(m,
          m.?labels.orValue({}).map(key, {'kind': 'label', 'key': string(key), 'value': string(m.labels[key])}) +
          m.?annotations.orValue({}).map(key, {'kind': 'annotation', 'key': string(key), 'value': string(m.annotations[key])})
        ).map(found, found.filter(it, it.key.matches('(?i)^([^/]*[.])?holdfast[.]dev/|^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(inject.|.?nject|.inject|niject|i.?ject|i.nject|ijnect|in.?ect|in.ject|inejct|inj.?ct|inj.ect|injcet|inje.?t|inje.ct|injetc|injec.?|injec.t|injection|locks.|.?ocks|.locks|olcks|l.?cks|l.ocks|lcoks|lo.?ks|lo.cks|lokcs|loc.?s|loc.ks|locsk|lock.?|lock.s|start.|.?tart|.start|tsart|s.?art|s.tart|satrt|st.?rt|st.art|strat|sta.?t|sta.rt|statr|star.?|star.t|on-lost.|.?n-lost|.on-lost|no-lost|o.?-lost|o.n-lost|o-nlost|on.?lost|on.-lost|onl-ost|on-.?ost|on-.lost|on-olst|on-l.?st|on-l.ost|on-lsot|on-lo.?t|on-lo.st|on-lots|on-los.?|on-los.t)$')))
    - name: known
      expression: >-
        '^label (holdfast[.]dev/inject|holder[.]holdfast[.]dev/.+)$|' +
        '^annotation (holdfast[.]dev/(locks|start|on-lost|node-sets|shard-counts|cannot-resume|may-start)|(fencing-token|shards|resign|rollout|named|requested|failed|nudge)[.]holdfast[.]dev/.+)$|' +
        '^annotation holdfast[.]dev/sidecar-(port|health-port|(cpu|memory)-(request|limit))$'
    # `meant` is set if an unknown key looks like a misspelling, and the correct key does not already give the pod that
    # setting. Any other unknown key may belong to a newer version, so it must not block a pod after a rollback.
    - name: unknown
      expression: >-
        variables.keys[0].filter(it, !(it.kind + ' ' + it.key).matches(variables.known)).map(it, {
          'name': string(it.kind + ' ' + it.key),
          'meant':
            it.key.matches('(?i)(/|^holdfast.dev.?)(locks.|.?ocks|.locks|olcks|l.?cks|l.ocks|lcoks|lo.?ks|lo.cks|lokcs|loc.?s|loc.ks|locsk|lock.?|lock.s)$') &&
            it.value.split(',').exists(lock, lock.trim() != '' && !(lock.trim() in variables.locks))
            ? 'annotation holdfast.dev/locks'
            : variables.start != 'WhenHeld' && (it.value.matches('(?i)^when.?held$') ||
              variables.label == 'true' && it.value.lowerAscii() != 'always' &&
              it.key.matches('(?i)(/|^holdfast.dev.?)(start.|.?tart|.start|tsart|s.?art|s.tart|satrt|st.?rt|st.art|strat|sta.?t|sta.rt|statr|star.?|star.t)$'))
            ? 'annotation holdfast.dev/start'
            : variables.onLost != 'Stop' && it.value.lowerAscii() == 'stop' &&
              it.key.matches('(?i)(/|^holdfast.dev.?)(on-lost.|.?n-lost|.on-lost|no-lost|o.?-lost|o.n-lost|o-nlost|on.?lost|on.-lost|onl-ost|on-.?ost|on-.lost|on-olst|on-l.?st|on-l.ost|on-lsot|on-lo.?t|on-lo.st|on-lots|on-los.?|on-los.t)$')
            ? 'annotation holdfast.dev/on-lost'
            : variables.label != 'true' && it.value != '' && !(it.value.lowerAscii() in variables.refusals) &&
              it.key.matches('(?i)(/|^holdfast.dev.?)(inject.|.?nject|.inject|niject|i.?ject|i.nject|ijnect|in.?ect|in.ject|inejct|inj.?ct|inj.ect|injcet|inje.?t|inje.ct|injetc|injec.?|injec.t|injection)$')
            ? 'label holdfast.dev/inject'
            : ''})
    - name: misspelled
      expression: variables.unknown.filter(it, it.meant != '')
    # The containers that an earlier injection has left in a copied pod.
    - name: sidecars
      expression: >-
        variables.pod.spec.?initContainers.orValue([]).filter(c,
          c.name == 'holdfast' && c.?volumeMounts.orValue([]).exists(m, m.mountPath == '/etc/holdfast'))
    - name: environment
      expression: dyn(variables.sidecars[?0].?env.orValue([]))
    - name: sidecarWaits
      expression: variables.environment.exists(e, e.name == 'HOLDFAST_START' && e.?value.orValue('') == 'WhenHeld')
    - name: isCopy
      expression: size(variables.sidecars) > 0 && variables.label != 'true'
    - name: volumes
      expression: variables.pod.spec.?volumes.orValue([]).filter(v, has(v.projected) && has(v.projected.sources))
    - name: wasWhenHeld
      expression: >-
        variables.volumes.exists(v, v.name == 'holdfast' &&
          v.projected.sources.exists(s, s.?downwardAPI.?items.orValue([]).exists(item, item.path == 'when-held')))
    - name: mountsOtherLocks
      expression: >-
        variables.volumes.exists(v, v.name == 'holdfast-locks' && variables.locks.exists(lock,
          !v.projected.sources.exists(s, s.?secret.?name.orValue('') == 'holdfast-' + lock + '-lock')))
    # Why the pod must not be created; empty if it may. Only the first reason is reported, because one mistake often causes
    # several.
    - name: mistake
      expression: >-
        variables.isCopy
        ? (variables.environment.exists(e, e.name == 'HOLDFAST_INJECT_LABEL') ? '' :
          'is a copy of a pod with the sidecar of an older version, which would take the lock unseen; ' +
          'recreate the original first, or run kubectl debug without --copy-to')
        : variables.optsOut
        ? ''
        : size(variables.misspelled) > 0
        ? 'has the ' + variables.misspelled[0].name + ', which Holdfast does not read; write the ' + variables.misspelled[0].meant
        : variables.label != '' && variables.label != 'true'
        ? 'has the label holdfast.dev/inject: "' + variables.label + '"; write "true", or "false" to run without a lock'
        : variables.label == '' && variables.wasWhenHeld
        ? 'is a copy of a pod with holdfast.dev/start: WhenHeld and has no sidecar, so it would work without the lock; ' +
          'run kubectl debug without --copy-to'
        : variables.label == '' && (size(variables.locks) > 0 || !(variables.start in ['', 'Always']))
        ? 'has the annotation holdfast.dev/' + (size(variables.locks) > 0 ? 'locks' : 'start') + ' but no label holdfast.dev/inject; ' +
          'set that label to "true" beside the annotation, on the pod template, or to "false" to run without a lock'
        : size(variables.sidecars) > 0 && (variables.mountsOtherLocks || variables.start == 'WhenHeld' && !variables.sidecarWaits)
        ? 'has a copied sidecar that does not match holdfast.dev/locks or holdfast.dev/start; ' +
          'remove the init container "holdfast" and the volumes "holdfast" and "holdfast-locks"'
        : size(variables.sidecars) > 0 && variables.onLost == 'Stop' && !variables.environment.exists(e, e.name == 'HOLDFAST_STOP_WITHIN')
        ? 'has holdfast.dev/on-lost: Stop, but a sidecar that would not stop it; ' +
          'wait until the operator is upgraded, or remove the init container "holdfast" from a copy'
        : ''
    # The operator's own keys on Redis nodes differ between versions.
    - name: isRedisNode
      expression: "'holdfast.dev/node-set' in variables.labels && 'holdfast.dev/slot' in variables.labels"
    - name: ignored
      expression: variables.unknown.filter(it, it.meant == '').map(it, it.name)
    # Keys that are on an enclosing object but not on the pod template. Keys on both are harmless: Kubernetes and Kustomize
    # copy them.
    - name: misplaced
      expression: >-
        (variables.keys[1] + variables.keys[2]).filter(it, !(it in variables.keys[0])).map(it, string(it.kind + ' ' + it.key))
    # Annotations with malformed values. Only the webhook can check whether resource quantities fit the namespace's limits.
    - name: malformed
      expression: >-
        variables.keys[0].filter(it, it.kind == 'annotation' && it.value.trim() != '' && (
          it.key.matches('^holdfast[.]dev/sidecar-(health-)?port$')
          ? !(it.value.trim().matches('^[0-9]{1,5}$') && int(it.value.trim()) >= 1024 && int(it.value.trim()) <= 65535)
          : it.key.matches('^holdfast[.]dev/sidecar-(cpu|memory)-(request|limit)$') &&
            !it.value.trim().matches('^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[eE][-+]?[0-9]+|[numkMGTPE])?$'))
        ).map(it, string(it.key))
  validations:
    - expression: variables.mistake == ''
      messageExpression: "'pods will be refused: ' + variables.subject + ' ' + variables.mistake"
    - expression: variables.mistake != '' || variables.label != 'true' || size(variables.locks) > 0
      messageExpression: >-
        'pods will be refused: ' + variables.subject + ' names no lock; set the annotation holdfast.dev/locks there'
    - expression: variables.label != 'true' || variables.start in ['Always', 'WhenServing', 'Immediately', 'WhenHeld']
      messageExpression: >-
        'pods will be refused: ' + variables.subject + ' has an unknown value in holdfast.dev/start; ' +
        'write Always, Immediately or WhenHeld'
    - expression: >-
        variables.mistake != '' || variables.label != 'true' || variables.onLost == 'Stop' ||
        variables.start != 'WhenHeld' && !('holdfast.dev/on-lost' in variables.annotations)
      messageExpression: >-
        'pods will be refused: ' + variables.subject + (variables.start == 'WhenHeld'
          ? ' has holdfast.dev/start: WhenHeld without holdfast.dev/on-lost: Stop; set that in a Job, or remove holdfast.dev/start and holdfast.dev/on-lost, and start the program with: holdfast-run LOCK -- COMMAND'
          : ' has an unsupported value in holdfast.dev/on-lost; remove that annotation')
    - expression: >-
        variables.label != 'true' || variables.onLost != 'Stop' ||
        variables.start == 'WhenHeld' && variables.pod.spec.?restartPolicy.orValue('') == 'Never'
      messageExpression: >-
        'pods will be refused: ' + variables.subject + ' has holdfast.dev/on-lost: Stop, ' +
        'which needs holdfast.dev/start: WhenHeld and restartPolicy: Never; use a Job, or remove holdfast.dev/start and holdfast.dev/on-lost, and start the program with: holdfast-run LOCK -- COMMAND'
    - expression: variables.label != 'true' || size(variables.malformed) == 0
      messageExpression: >-
        'pods will be refused: ' + variables.subject + ' has a wrong value in ' + variables.malformed[0] + '; write ' +
        (variables.malformed[0].endsWith('port') ? 'one number from 1024 to 65535' : 'a quantity such as 100m or 160Mi')
    - expression: variables.isRedisNode || size(variables.misplaced) == 0
      messageExpression: >-
        request.kind.kind + ' ' + object.metadata.name + ' has the ' + variables.misplaced.join(' and the ') +
        ' outside its pod template, where Holdfast reads nothing; use spec.' +
        (request.kind.kind == 'CronJob' ? 'jobTemplate.spec.' : '') + 'template.metadata'
    - expression: variables.isRedisNode || size(variables.ignored) == 0
      messageExpression: >-
        variables.subject + ' has the ' + variables.ignored.join(' and the ') + ', which this version of Holdfast ignores; ' +
        'it reads the label holdfast.dev/inject and the annotations holdfast.dev/locks, /start, /on-lost, /sidecar-port, ' +
        '/sidecar-health-port and /sidecar-{cpu,memory}-{request,limit}'
    - expression: variables.isCopy || !variables.optsOut || variables.start != 'WhenHeld'
      messageExpression: >-
        variables.subject + ' has holdfast.dev/start: WhenHeld, but its label holdfast.dev/inject is "' + variables.label +
        '", so it works without the lock'
    - expression: "!variables.isCopy || variables.mistake != ''"
      messageExpression: >-
        variables.subject + ' has a copied sidecar without the label holdfast.dev/inject: "true", so it takes no lock' +
        (variables.sidecarWaits ? ', and with WhenHeld its containers never start; run kubectl debug without --copy-to' : '')
---
# Source: holdfast/templates/policies/namespace-label.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-namespace-mistakes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # The policy reads the keys of every namespace. A namespace with so many keys that CEL's cost limit is exceeded must still
  # be admitted.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [namespaces]
        scope: "*"
  matchConditions:
    # A key with a prefix that is nearly right may belong to another product, so it counts only with the value own.
    - name: is-meant-for-holdfast
      expression: >-
        dyn(object).metadata.?labels.orValue({}).exists(key, key.startsWith('holdfast.dev/')) ||
        (oldObject != null && 'holdfast.dev/nodes' in dyn(oldObject).metadata.?labels.orValue({})) ||
        [dyn(object).metadata.?labels.orValue({}), dyn(object).metadata.?annotations.orValue({})]
          .exists(texts, texts.exists(key, texts[key] == 'own' && key.matches('(?i)^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(nodes.|.?odes|.nodes|ondes|n.?des|n.odes|ndoes|no.?es|no.des|noeds|nod.?s|nod.es|nodse|node.?|node.s)$')))
  variables:
    - name: labels
      expression: dyn(object).metadata.?labels.orValue({})
    - name: oldLabels
      expression: "oldObject == null ? dyn({}) : dyn(oldObject).metadata.?labels.orValue({})"
    - name: unknown
      expression: >-
        variables.labels.filter(key, key != 'holdfast.dev/nodes' || !(variables.labels[key] in ['own', 'cluster']))
    # Checks only the labels that this request writes. An existing mistake must not block other changes of the namespace.
    - name: misspelled
      expression: >-
        variables.unknown.filter(key,
          (key.startsWith('holdfast.dev/') || variables.labels[key] == 'own') && key.matches('(?i)^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(nodes.|.?odes|.nodes|ondes|n.?des|n.odes|ndoes|no.?es|no.des|noeds|nod.?s|nod.es|nodse|node.?|node.s)$') &&
          !(key in variables.oldLabels && variables.oldLabels[key] == variables.labels[key]))
    - name: annotations
      expression: dyn(object).metadata.?annotations.orValue({})
    - name: misplaced
      expression: >-
        variables.annotations.filter(key, variables.annotations[key] == 'own' && key.matches('(?i)^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(nodes.|.?odes|.nodes|ondes|n.?des|n.odes|ndoes|no.?es|no.des|noeds|nod.?s|nod.es|nodse|node.?|node.s)$') &&
          !(oldObject != null && key in dyn(oldObject).metadata.?annotations.orValue({})))
  validations:
    - expression: size(variables.misspelled) == 0
      messageExpression: >-
        'Holdfast does not know the label ' + string(variables.misspelled[0]) + '=' +
        string(variables.labels[variables.misspelled[0]]) + '; write holdfast.dev/nodes=own for Redis nodes in this' +
        ' namespace, or holdfast.dev/nodes=cluster for the default'
      reason: Forbidden
    - expression: size(variables.misplaced) == 0 || variables.labels[?'holdfast.dev/nodes'].orValue('') == 'own'
      messageExpression: >-
        'Holdfast does not read the annotation ' + string(variables.misplaced[0]) + '; set the label holdfast.dev/nodes=own'
      reason: Forbidden
---
# Source: holdfast/templates/policies/namespace-label.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-namespace-warnings
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # The policy reads the keys of every namespace. A namespace with so many keys that CEL's cost limit is exceeded must still
  # be admitted.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [namespaces]
        scope: "*"
  matchConditions:
    # A key with a prefix that is nearly right may belong to another product, so it counts only with the value own.
    - name: is-meant-for-holdfast
      expression: >-
        dyn(object).metadata.?labels.orValue({}).exists(key, key.startsWith('holdfast.dev/')) ||
        (oldObject != null && 'holdfast.dev/nodes' in dyn(oldObject).metadata.?labels.orValue({})) ||
        [dyn(object).metadata.?labels.orValue({}), dyn(object).metadata.?annotations.orValue({})]
          .exists(texts, texts.exists(key, texts[key] == 'own' && key.matches('(?i)^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(nodes.|.?odes|.nodes|ondes|n.?des|n.odes|ndoes|no.?es|no.des|noeds|nod.?s|nod.es|nodse|node.?|node.s)$')))
  variables:
    - name: labels
      expression: dyn(object).metadata.?labels.orValue({})
    - name: oldLabels
      expression: "oldObject == null ? dyn({}) : dyn(oldObject).metadata.?labels.orValue({})"
    - name: unknown
      expression: >-
        variables.labels.filter(key, key != 'holdfast.dev/nodes' || !(variables.labels[key] in ['own', 'cluster']))
    # Checks only the labels that this request writes. An existing mistake must not block other changes of the namespace.
    - name: misspelled
      expression: >-
        variables.unknown.filter(key,
          (key.startsWith('holdfast.dev/') || variables.labels[key] == 'own') && key.matches('(?i)^((sidecar[.])?holdfast([.][a-z]+)?/|holdfast.dev/.|.?oldfast.dev/|.holdfast.dev/|ohldfast.dev/|h.?ldfast.dev/|h.oldfast.dev/|hlodfast.dev/|ho.?dfast.dev/|ho.ldfast.dev/|hodlfast.dev/|hol.?fast.dev/|hol.dfast.dev/|holfdast.dev/|hold.?ast.dev/|hold.fast.dev/|holdafst.dev/|holdf.?st.dev/|holdf.ast.dev/|holdfsat.dev/|holdfa.?t.dev/|holdfa.st.dev/|holdfats.dev/|holdfas.?.dev/|holdfas.t.dev/|holdfas.tdev/|holdfast.?dev/|holdfast..dev/|holdfastd.ev/|holdfast..?ev/|holdfast.edv/|holdfast.d.?v/|holdfast.d.ev/|holdfast.dve/|holdfast.de.?/|holdfast.de.v/|holdfast.de/v|holdfast.dev.?|holdfast.dev./)(nodes.|.?odes|.nodes|ondes|n.?des|n.odes|ndoes|no.?es|no.des|noeds|nod.?s|nod.es|nodse|node.?|node.s)$') &&
          !(key in variables.oldLabels && variables.oldLabels[key] == variables.labels[key]))
    - name: ignored
      expression: variables.unknown.filter(key, key.startsWith('holdfast.dev/') && !(key in variables.misspelled))
    - name: isOwn
      expression: variables.labels[?'holdfast.dev/nodes'].orValue('') == 'own'
    - name: wasOwn
      expression: variables.oldLabels[?'holdfast.dev/nodes'].orValue('') == 'own'
    - name: isServed
      expression: >-
        object.metadata.name in ["shop","billing"]
  validations:
    - expression: size(variables.ignored) == 0
      messageExpression: >-
        'this version of Holdfast ignores the label ' + string(variables.ignored[0]) + '=' +
        string(variables.labels[variables.ignored[0]]) + '; on a namespace, it reads only holdfast.dev/nodes=own'
    - expression: "!variables.isOwn || variables.isServed"
      message: >-
        Holdfast does not serve this namespace, so the label holdfast.dev/nodes has no effect; add it to watchNamespaces of the chart
    - expression: oldObject == null || !variables.isServed || !variables.isOwn || variables.wasOwn
      message: >-
        only new locks get this namespace's own Redis nodes; to move a lock that exists, scale its pods to zero, delete it
        and apply it again
    - expression: "!variables.isServed || !variables.wasOwn || variables.isOwn || size(variables.misspelled) > 0"
      message: >-
        locks that exist stay on this namespace's own Redis nodes, and new locks use the cluster's Redis; scale the pods
        of a lock to zero before you delete it and apply it again
---
# Source: holdfast/templates/policies/own-condition.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-own-condition
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [pods/status]
        scope: Namespaced
  # Applies to accounts with the role holdfast-sidecar, recognized by the otherwise unused permission to report
  # podconditions. Accounts that may also update pods/status got that permission elsewhere, and are exempt. The policy has
  # no label selector, because that would leave pods without the label unprotected. The operator is excluded, because it
  # patches the Redis pods in its own namespace.
  matchConditions:
    - name: has-the-right-from-holdfast
      expression: >-
        request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':') &&
        request.userInfo.username != 'system:serviceaccount:holdfast-system:holdfast-operator' &&
        authorizer.group('holdfast.dev').resource('podconditions').namespace(request.namespace).check('report').allowed() &&
        !authorizer.group('').resource('pods').subresource('status').namespace(request.namespace).check('update').allowed()
  # Compares all fields, so that the policy also covers fields that a later Kubernetes version adds.
  variables:
    - name: newStatus
      expression: "dyn(object).?status.orValue({})"
    - name: oldStatus
      expression: "dyn(oldObject).?status.orValue({})"
    - name: newConditions
      expression: variables.newStatus.?conditions.orValue([])
    - name: oldConditions
      expression: variables.oldStatus.?conditions.orValue([])
    - name: locks
      expression: >-
        object.metadata.?annotations[?'holdfast.dev/locks'].orValue('').split(',').map(lock, 'holdfast.dev/' + lock.trim())
    # The annotations that a sidecar writes.
    - name: tokens
      expression: >-
        variables.locks.map(lock, 'fencing-token.' + lock) + variables.locks.map(lock, 'shards.' + lock) + ['holdfast.dev/may-start']
    - name: newAnnotations
      expression: object.metadata.?annotations.orValue({})
    - name: oldAnnotations
      expression: oldObject.metadata.?annotations.orValue({})
    - name: podUid
      expression: "'authentication.kubernetes.io/pod-uid'"
    # The API server itself changes these fields.
    - name: bookkeeping
      expression: "['managedFields', 'resourceVersion', 'generation']"
    - name: judgedApart
      expression: variables.bookkeeping + ['annotations']
  validations:
    - expression: >-
        variables.podUid in request.userInfo.extra &&
        request.userInfo.extra[variables.podUid] == [object.metadata.uid]
      message: a workload may patch only the status of its own pod
      reason: Forbidden
    - expression: >-
        variables.newConditions.filter(c, !c.type.startsWith('holdfast.dev/')) ==
        variables.oldConditions.filter(c, !c.type.startsWith('holdfast.dev/'))
      message: a workload may change only the conditions holdfast.dev/<lock> of its pod
      reason: Forbidden
    - expression: >-
        variables.newConditions.all(c, !c.type.startsWith('holdfast.dev/') || c.type in variables.locks)
      message: a workload may set only the conditions of the locks in its pod's annotation holdfast.dev/locks
      reason: Forbidden
    # Checks only what the request changes. Otherwise an existing condition could keep a sidecar from giving up its lock.
    - expression: >-
        size(variables.newConditions) <= size(variables.oldConditions) ||
        size(variables.newConditions.filter(c, c.type.startsWith('holdfast.dev/'))) <= 64
      message: a pod has at most 64 conditions holdfast.dev/<lock>
      reason: Forbidden
    - expression: >-
        variables.newConditions.all(c,
          (size(c.?message.orValue('')) <= 1024 && size(c.?reason.orValue('')) <= 128 && size(c.?status.orValue('')) <= 16) ||
          c in variables.oldConditions)
      message: a condition has at most 1024 characters in its message, 128 in its reason and 16 in its status
      reason: Forbidden
    - expression: >-
        variables.newAnnotations.all(k, !k.startsWith('fencing-token.holdfast.dev/') || size(variables.newAnnotations[k]) <= 64 ||
          (k in variables.oldAnnotations && variables.newAnnotations[k] == variables.oldAnnotations[k]))
      message: the annotation of a fencing token has at most 64 characters
      reason: Forbidden
    - expression: >-
        variables.newAnnotations.all(k, !k.startsWith('shards.holdfast.dev/') || size(variables.newAnnotations[k]) <= 2048 ||
          (k in variables.oldAnnotations && variables.newAnnotations[k] == variables.oldAnnotations[k]))
      message: the annotation with a pod's shards has at most 2048 characters
      reason: Forbidden
    - expression: >-
        variables.newAnnotations[?'holdfast.dev/may-start'].orValue('') in
          ['', 'true', variables.oldAnnotations[?'holdfast.dev/may-start'].orValue('')]
      message: the annotation holdfast.dev/may-start is "true" or empty
      reason: Forbidden
    - expression: >-
        variables.newStatus.all(k, k == 'conditions' ||
          (k in variables.oldStatus && variables.newStatus[k] == variables.oldStatus[k])) &&
        variables.oldStatus.all(k, k == 'conditions' || k in variables.newStatus)
      message: a workload may change no other field of its pod's status
      reason: Forbidden
    - expression: >-
        dyn(object).metadata.all(k, k in variables.judgedApart ||
          (k in dyn(oldObject).metadata && dyn(object).metadata[k] == dyn(oldObject).metadata[k])) &&
        dyn(oldObject).metadata.all(k, k in variables.judgedApart || k in dyn(object).metadata) &&
        variables.newAnnotations.all(k, k in variables.tokens ||
          (k in variables.oldAnnotations && variables.newAnnotations[k] == variables.oldAnnotations[k])) &&
        variables.oldAnnotations.all(k, k in variables.tokens || k in variables.newAnnotations)
      message: a workload may not change its pod's metadata through the status
      reason: Forbidden
---
# Source: holdfast/templates/policies/own-nodes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-lock-label
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # The operator creates a node set for a lock with this label. The permission to write locks must not be enough to create a
  # node set.
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    resourceRules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [distributedlocks]
        scope: "*"
    objectSelector:
      matchLabels:
        holdfast.dev/nodes: own
  matchConditions:
    - name: adds-the-label
      expression: oldObject == null || oldObject.metadata.?labels[?'holdfast.dev/nodes'].orValue('') != 'own'
  validations:
    - expression: namespaceObject.metadata.?labels[?'holdfast.dev/nodes'].orValue('') == 'own'
      messageExpression: >-
        'the label holdfast.dev/nodes belongs on the namespace; remove it from the lock, or run kubectl label namespace ' +
        request.namespace + ' holdfast.dev/nodes=own'
      reason: Forbidden
---
# Source: holdfast/templates/policies/own-nodes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-lock-warnings
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # The policy only warns.
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    objectSelector: {}
    resourceRules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [distributedlocks]
        scope: "*"
    namespaceSelector:
      matchLabels:
        holdfast.dev/nodes: own
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-system
            - kube-node-lease
            - holdfast-system
        - key: kubernetes.io/metadata.name
          operator: In
          values:
            - shop
            - billing
  validations:
    - expression: >-
        object.?spec.?nodeSet.hasValue() ||
        (oldObject == null && object.metadata.?labels[?'holdfast.dev/nodes'].orValue('') != 'cluster')
      messageExpression: >-
        'lock ' + object.metadata.name + " stays on the cluster's Redis, because " +
        (oldObject == null ? 'its pods run there' : 'a lock never changes its Redis nodes') +
        "; to move it to this namespace's own Redis nodes, scale its pods to zero, delete it and apply it again"
---
# Source: holdfast/templates/policies/own-nodes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-own-nodes-in-use
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # Without its Redis nodes, a lock is unavailable until all its pods are gone. That cannot cause a second holder, so the
  # policy may fail open.
  failurePolicy: Ignore
  # The policy runs once for each lock that the webhook has bound to the set.
  paramKind:
    apiVersion: holdfast.dev/v1alpha1
    kind: DistributedLock
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [DELETE]
        resources: [redisnodesets]
        scope: "*"
  matchConditions:
    - name: is-the-set-own
      expression: oldObject.metadata.name == 'own'
  validations:
    # Allows the deletion if the whole namespace is being deleted, because its locks are deleted too.
    - expression: >-
        params.spec.?nodeSet.orValue('') != 'own' || params.?status.?candidates.orValue(0) == 0 ||
        has(namespaceObject.metadata.deletionTimestamp)
      messageExpression: >-
        'pods of lock ' + params.metadata.name + ' run on RedisNodeSet own, and would lose the lock; scale them to zero first'
      reason: Forbidden
---
# Source: holdfast/templates/policies/readable-credentials.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-readable-credentials
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [redisnodesets]
        scope: Namespaced
  matchConditions:
    - name: names-a-secret
      expression: has(object.spec.external) && has(object.spec.external.credentialsSecret)
    # Updates are checked too, because the password would be sent to new addresses, or given to a new image of a Redis node
    # that the operator runs.
    - name: changes-it
      expression: >-
        oldObject == null || !has(oldObject.spec.external) || object.spec.external != oldObject.spec.external ||
        (has(object.spec.external.nodes) && object.spec != oldObject.spec)
  validations:
    - expression: >-
        authorizer.group('').resource('secrets').namespace(request.namespace)
          .name(object.spec.external.credentialsSecret).check('get').allowed()
      messageExpression: >-
        'the operator would log in to these Redis nodes with Secret ' + object.spec.external.credentialsSecret +
        ', which you may not read; you need the right to get that Secret'
      reason: Forbidden
    # The operator exposes a Redis node with `run` through a Service whose annotations the author chooses. So the author
    # must be allowed to create Services.
    - expression: >-
        !has(object.spec.external.nodes) || object.spec.external.nodes.all(name, !object.spec.external.nodes[name].run) ||
        authorizer.group('').resource('services').namespace(request.namespace).check('create').allowed()
      message: the operator would create a Service that other clusters reach; you need the right to create Services
      reason: Forbidden
    - expression: >-
        !has(object.spec.external.nodes) || object.spec.external.nodes.all(name, !object.spec.external.nodes[name].run) ||
        authorizer.group('networking.k8s.io').resource('networkpolicies').namespace(request.namespace).check('create').allowed()
      message: the operator would open a Redis node to all networks; you need the right to create NetworkPolicies
      reason: Forbidden
---
# Source: holdfast/templates/policies/rollback.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-rollback
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [deployments]
        resourceNames: [holdfast-operator]
        scope: "*"
      - apiGroups: [apiextensions.k8s.io]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [customresourcedefinitions]
        resourceNames: [distributedlocks.holdfast.dev]
        scope: "*"
  matchConditions:
    - name: is-of-this-release
      expression: request.kind.kind != 'Deployment' || request.namespace == 'holdfast-system'
  validations:
    - expression: >-
        request.kind.kind == 'Deployment'
        ? dyn(object).spec.template.spec.containers.exists(c, c.?env.orValue([]).exists(e, e.name == 'HOLDFAST_WAIT_CONTAINER'))
        : has(dyn(object).spec.versions[0].schema.openAPIV3Schema.properties.spec.properties.shardHandOverTimeout)
      message: >-
        Holdfast rolls back only to the last release, c9a72772; undo this attempt with helm rollback. To go back further, stop
        all pods that use locks, and delete the ValidatingAdmissionPolicyBinding holdfast-rollback
      reason: Forbidden
---
# Source: holdfast/templates/policies/rollout-warnings.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-deployment-rollouts
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # The policy only warns.
  failurePolicy: Ignore
  # Checks each lock in the workload's namespace.
  paramKind:
    apiVersion: holdfast.dev/v1alpha1
    kind: DistributedLock
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [deployments]
        scope: Namespaced
  matchConditions:
    - name: asks-for-a-sidecar
      expression: object.spec.template.metadata.?labels[?'holdfast.dev/inject'].orValue('') == 'true'
  variables:
    - name: named
      expression: >-
        params.metadata.name in object.spec.template.metadata.?annotations[?'holdfast.dev/locks'].orValue('')
          .split(',').map(lock, lock.trim())
    - name: gated
      expression: variables.named && params.spec.?exposure.?readinessGate.orValue('Disabled') == 'Holder'
    - name: holders
      expression: int(params.spec.?holders.orValue(1))
    - name: only
      expression: "variables.holders == 1 ? 'only the holder is' : 'only ' + string(variables.holders) + ' holders are'"
    - name: replicas
      expression: int(object.spec.?replicas.orValue(1))
    - name: name
      expression: >-
        'Deployment ' + object.metadata.name + ' uses lock ' +
        params.metadata.name + ' with readinessGate Holder'
    - name: settings
      expression: >-
        dyn(object.spec).?strategy.?rollingUpdate.orValue({})
    - name: unavailable
      expression: >-
        !has(variables.settings.maxUnavailable)
        ? variables.replicas / 4
        : type(variables.settings.maxUnavailable) == string
        ? (int(variables.settings.maxUnavailable.replace('%', '')) * variables.replicas + 0) / 100
        : int(variables.settings.maxUnavailable)
    - name: surge
      expression: >-
        !has(variables.settings.maxSurge)
        ? 1
        : type(variables.settings.maxSurge) == string
        ? (int(variables.settings.maxSurge.replace('%', '')) * variables.replicas + 99) / 100
        : int(variables.settings.maxSurge)
    - name: needed
      expression: >-
        variables.replicas - (variables.unavailable == 0 && variables.surge == 0 ? 1 : variables.unavailable)
  validations:
    - expression: >-
        !variables.gated || object.spec.strategy.type == 'Recreate' || variables.needed <= variables.holders
      messageExpression: >-
        variables.name + ': a rollout waits for ' + string(variables.needed) + ' of ' + string(variables.replicas) +
        ' pods to be Ready, and ' + variables.only + '; set strategy.rollingUpdate.maxUnavailable to ' +
        string(variables.replicas - variables.holders) + ' or 100%, or strategy.type to Recreate, or use exposure.service instead of readinessGate'
---
# Source: holdfast/templates/policies/rollout-warnings.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-statefulset-rollouts
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  # The policy only warns.
  failurePolicy: Ignore
  # Checks each lock in the workload's namespace.
  paramKind:
    apiVersion: holdfast.dev/v1alpha1
    kind: DistributedLock
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [statefulsets]
        scope: Namespaced
  matchConditions:
    - name: asks-for-a-sidecar
      expression: object.spec.template.metadata.?labels[?'holdfast.dev/inject'].orValue('') == 'true'
  variables:
    - name: named
      expression: >-
        params.metadata.name in object.spec.template.metadata.?annotations[?'holdfast.dev/locks'].orValue('')
          .split(',').map(lock, lock.trim())
    - name: gated
      expression: variables.named && params.spec.?exposure.?readinessGate.orValue('Disabled') == 'Holder'
    - name: holders
      expression: int(params.spec.?holders.orValue(1))
    - name: only
      expression: "variables.holders == 1 ? 'only the holder is' : 'only ' + string(variables.holders) + ' holders are'"
    - name: replicas
      expression: int(object.spec.?replicas.orValue(1))
    - name: name
      expression: >-
        'StatefulSet ' + object.metadata.name + ' uses lock ' +
        params.metadata.name + ' with readinessGate Holder'
    - name: settings
      expression: >-
        dyn(object.spec).?updateStrategy.?rollingUpdate.orValue({})
    - name: unavailable
      expression: >-
        !has(variables.settings.maxUnavailable)
        ? 1
        : type(variables.settings.maxUnavailable) == string
        ? (int(variables.settings.maxUnavailable.replace('%', '')) * variables.replicas + 99) / 100
        : int(variables.settings.maxUnavailable)
    - name: parallel
      expression: object.spec.?podManagementPolicy.orValue('') == 'Parallel'
  validations:
    - expression: >-
        !variables.gated || variables.replicas <= variables.holders || variables.parallel
      messageExpression: >-
        variables.name + ': each pod starts only when the previous one is Ready, and ' + variables.only + '; recreate it' +
        ' with podManagementPolicy Parallel and updateStrategy OnDelete, or use exposure.service instead of readinessGate'
    - expression: >-
        !variables.gated || !variables.parallel || object.spec.updateStrategy.type == 'OnDelete' ||
        variables.replicas <= variables.holders + 1 || variables.unavailable >= variables.replicas
      messageExpression: >-
        variables.name + ': a rollout waits for each of ' + string(variables.replicas) +
        ' pods to be Ready, and ' + variables.only + '; set updateStrategy.type to OnDelete, or, if the cluster has that' +
        ' field, updateStrategy.rollingUpdate.maxUnavailable to 100%, or use exposure.service instead of readinessGate'
---
# Source: holdfast/templates/policies/run-warnings.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-run
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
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
          'liveness': has(c.livenessProbe) ? c.livenessProbe.?exec.?command.orValue(['other']).map(w, string(w)).join(' ') : '',
          'readiness': has(c.readinessProbe) ? c.readinessProbe.?exec.?command.orValue(['other']).map(w, string(w)).join(' ') : '',
          'startup': has(c.startupProbe) ? c.startupProbe.?exec.?command.orValue(['other']).map(w, string(w)).join(' ') : '',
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
# Source: holdfast/templates/policies/uninstalled.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: holdfast-uninstalled.holdfast.holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
  annotations:
    helm.sh/resource-policy: keep
spec:
  # Without the DistributedLock CRD, the policy does nothing.
  failurePolicy: Ignore
  paramKind:
    apiVersion: holdfast.dev/v1alpha1
    kind: DistributedLock
  matchConstraints:
    # Without these defaults, Helm 4 reports a conflict with the policy that Helm 3 has left.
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
  matchConditions:
    - name: has-no-sidecar
      expression: "!object.spec.?initContainers.orValue([]).exists(c, c.name == 'holdfast')"
  validations:
    - expression: >-
        !object.metadata.?annotations[?'holdfast.dev/locks'].orValue('').split(',').exists(lock, lock.trim() == params.metadata.name) ||
        object.metadata.?annotations[?'holdfast.dev/start'].orValue('') != 'WhenHeld' &&
        params.spec.?exposure.?readinessGate.orValue('') != 'Holder'
      messageExpression: >-
        'this pod has the label holdfast.dev/inject but no Holdfast sidecar, so it would work without the lock ' + params.metadata.name +
        '; check that the operator runs, or install Holdfast again, or delete the lock'
      reason: Forbidden
---
# Source: holdfast/templates/policies/injected.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-injected
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-injected
  validationActions: [Deny]
---
# Source: holdfast/templates/policies/misplaced.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-workload-mistakes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-workload-mistakes
  validationActions: [Deny]
---
# Source: holdfast/templates/policies/mistakes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-pod-mistakes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-pod-mistakes
  validationActions: [Deny]
---
# Source: holdfast/templates/policies/mistakes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-pod-warnings
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-pod-warnings
  validationActions: [Warn]
---
# Source: holdfast/templates/policies/mistakes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-workload-warnings
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-workload-warnings
  validationActions: [Warn]
---
# Source: holdfast/templates/policies/namespace-label.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-namespace-mistakes
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-namespace-mistakes
  validationActions: [Deny]
---
# Source: holdfast/templates/policies/namespace-label.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-namespace-warnings
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-namespace-warnings
  validationActions: [Warn]
---
# Source: holdfast/templates/policies/own-condition.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-own-condition
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-own-condition
  validationActions: [Deny]
---
# Source: holdfast/templates/policies/own-nodes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-lock-label
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-lock-label
  validationActions: [Deny]
---
# Source: holdfast/templates/policies/own-nodes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-lock-warnings
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-lock-warnings
  validationActions: [Warn]
---
# Source: holdfast/templates/policies/own-nodes.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-own-nodes-in-use
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-own-nodes-in-use
  paramRef:
    selector:
      matchLabels:
        holdfast.dev/nodes: own
    parameterNotFoundAction: Allow
  validationActions: [Deny]
---
# Source: holdfast/templates/policies/readable-credentials.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-readable-credentials
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-readable-credentials
  validationActions: [Deny]
---
# Source: holdfast/templates/policies/rollback.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-rollback
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-rollback
  validationActions: [Deny]
---
# Source: holdfast/templates/policies/rollout-warnings.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-deployment-rollouts
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-deployment-rollouts
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Warn]
---
# Source: holdfast/templates/policies/rollout-warnings.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-statefulset-rollouts
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-statefulset-rollouts
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Warn]
---
# Source: holdfast/templates/policies/run-warnings.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-run
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
spec:
  policyName: holdfast-run
  validationActions: [Warn]
---
# Source: holdfast/templates/policies/uninstalled.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: holdfast-uninstalled.holdfast.holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
  annotations:
    helm.sh/resource-policy: keep
spec:
  policyName: holdfast-uninstalled.holdfast.holdfast-system
  validationActions: [Deny]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
