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
rules:
  # The operator changes only caBundle. list and watch: to restore caBundle at once if a tool removes it.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [holdfast]
    verbs: [get, list, watch, patch]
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
# Source: holdfast/templates/rbac/operator-webhook.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-operator-webhook
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-operator-webhook
subjects:
  - kind: ServiceAccount
    name: holdfast-operator
    namespace: holdfast-system
---
# Source: holdfast/templates/rbac/operator.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-operator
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
  # The webhook's certificate with its CA. RBAC cannot limit the creation to a name.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  # Any replica may renew the certificate.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [holdfast-webhook-certificate]
    verbs: [get, update]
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
  replicas: 2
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
      # The operator adds the caBundle.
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
    failurePolicy: Ignore
    matchPolicy: Equivalent
    reinvocationPolicy: IfNeeded
    sideEffects: None
    timeoutSeconds: 5
  # Binds a new lock to its namespace's own node set. Only namespaces labelled holdfast.dev/nodes=own depend on this
  # webhook.
  - name: own-nodes.holdfast.dev
    admissionReviewVersions: [v1]
    clientConfig:
      # The operator adds the caBundle.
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
      # The operator adds the caBundle.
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
      # The operator adds the caBundle.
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
        Pods in kube-system, kube-node-lease and holdfast-system never get a sidecar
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
        !(object.metadata.name in ['kube-system', 'kube-node-lease', 'holdfast-system'])
  validations:
    - expression: size(variables.ignored) == 0
      messageExpression: >-
        'this version of Holdfast ignores the label ' + string(variables.ignored[0]) + '=' +
        string(variables.labels[variables.ignored[0]]) + '; on a namespace, it reads only holdfast.dev/nodes=own'
    - expression: "!variables.isOwn || variables.isServed"
      message: >-
        Holdfast does not serve this namespace, so the label holdfast.dev/nodes has no effect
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
---
# Source: holdfast/templates/policies/injected.yaml
# The API server loads new policies only once a second, but new webhooks at once. So right after an installation, this
# webhook refuses the same pods. Later the policy refuses them first, with a better message.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: holdfast-injected
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/version: "VERSION"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-VERSION
  annotations:
    admissions.enforcer/disabled: "true"
webhooks:
  - name: operator-not-ready.holdfast.dev
    admissionReviewVersions: [v1]
    # Each call must fail, so there is no caBundle, and the operator does not serve this path.
    clientConfig:
      service:
        name: holdfast-webhook
        namespace: holdfast-system
        path: /refuse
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
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-system
            - kube-node-lease
            - holdfast-system
    matchConditions:
      - name: has-no-sidecar
        expression: >-
          !object.spec.?initContainers.orValue([]).exists(c, c.name == 'holdfast' && c.?restartPolicy.orValue('') == 'Always')
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: 1
