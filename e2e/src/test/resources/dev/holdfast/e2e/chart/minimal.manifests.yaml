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
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/component: operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: holdfast
        app.kubernetes.io/instance: holdfast
        app.kubernetes.io/version: "VERSION"
        app.kubernetes.io/managed-by: Helm
        helm.sh/chart: holdfast-VERSION
        app.kubernetes.io/component: operator
      annotations:
        kubectl.kubernetes.io/default-container: operator
    spec:
      serviceAccountName: holdfast-operator
      # Otherwise a Service holdfast-x in this namespace would set HOLDFAST_X_PORT.
      enableServiceLinks: false
      # The image sets the user, or OpenShift does.
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      nodeSelector:
        kubernetes.io/os: linux
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/component: operator
      containers:
        - name: operator
          image: ghcr.io/holdfast-dev/operator:VERSION
          imagePullPolicy: IfNotPresent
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
              value: ghcr.io/holdfast-dev/sidecar:VERSION
            - name: HOLDFAST_SIDECAR_PULL_POLICY
              value: IfNotPresent
            - name: HOLDFAST_SIDECAR_LOG_LEVEL
              value: "INFO"
            - name: HOLDFAST_SIDECAR_RESUME
              value: "true"
            - name: HOLDFAST_WAIT_CONTAINER
              value: "true"
            - name: HOLDFAST_SIDECAR_RESOURCES
              value: "{\"limits\":{\"memory\":\"160Mi\"},\"requests\":{\"cpu\":\"10m\",\"memory\":\"48Mi\"}}"
            - name: HOLDFAST_SIDECAR_AUTO_CPU
              value: "true"
            - name: HOLDFAST_CLUSTER_NODE_SET
              value: "{\"nodes\":3,\"podAnnotations\":{},\"podDisruptionBudget\":true,\"podLabels\":{},\"pods\":1000}"
            - name: HOLDFAST_OWN_NODE_SET
              value: "{\"nodes\":3,\"podAnnotations\":{},\"podDisruptionBudget\":true,\"podLabels\":{}}"
            - name: HOLDFAST_LOG_LEVEL
              value: "INFO"
            - name: HOLDFAST_SECRET_PROPAGATION_TIMEOUT
              value: "5m"
            - name: HOLDFAST_WATCH_NAMESPACES
              value: "shop"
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
              memory: 384Mi
            requests:
              cpu: 250m
              memory: 192Mi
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
            secretName: "holdfast-webhook"
            # Without the Secret, replicas must still start, to report that it is missing.
            optional: true
            items:
              - key: tls.crt
                path: tls.crt
              - key: tls.key
                path: tls.key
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
webhooks:
  - name: inject.holdfast.dev
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJzekNDQVZtZ0F3SUJBZ0lVUTBaTFNFRk9WQ0JCSUZKRlFVd2dUMDVGSUFBQUFBQUFBREFLQmdncWhrak8KLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=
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
    failurePolicy: Fail
    matchPolicy: Equivalent
    reinvocationPolicy: IfNeeded
    sideEffects: None
    timeoutSeconds: 5
  # Binds a new lock to its namespace's own node set. Only namespaces labelled holdfast.dev/nodes=own depend on this
  # webhook.
  - name: own-nodes.holdfast.dev
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJzekNDQVZtZ0F3SUJBZ0lVUTBaTFNFRk9WQ0JCSUZKRlFVd2dUMDVGSUFBQUFBQUFBREFLQmdncWhrak8KLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=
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
    matchConditions:
      - name: names-no-node-set
        expression: "!object.?spec.?nodeSet.hasValue()"
    # A lock that was admitted without the webhook would stay on the cluster's Redis, because nodeSet is immutable.
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: 5
  # Keeps the nodeSet that the webhook above has set. The lock's manifest lacks that field, so kubectl replace would remove
  # it. This webhook selects by the lock's label, because the namespace may have lost its label meanwhile.
  - name: keep-nodes.holdfast.dev
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJzekNDQVZtZ0F3SUJBZ0lVUTBaTFNFRk9WQ0JCSUZKRlFVd2dUMDVGSUFBQUFBQUFBREFLQmdncWhrak8KLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=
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
    matchConditions:
      - name: leaves-out-the-node-set
        expression: oldObject.?spec.?nodeSet.hasValue() && !object.?spec.?nodeSet.hasValue()
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: 5
  # Keeps a node set without TLS as it is. A switch from client-side to server-side apply drops the fields that the manifest
  # lacks, so the API server fills in the default of tls, and would then refuse that as a change.
  - name: keep-tls.holdfast.dev
    admissionReviewVersions: [v1]
    clientConfig:
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJzekNDQVZtZ0F3SUJBZ0lVUTBaTFNFRk9WQ0JCSUZKRlFVd2dUMDVGSUFBQUFBQUFBREFLQmdncWhrak8KLS0tLS1FTkQgQ0VSVElGSUNBVEUtLS0tLQo=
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
    timeoutSeconds: 5
