# The values of the chart. One release serves the whole cluster, because the names of its objects are fixed.
# An empty or null value takes its default, unless its comment gives null another meaning. The same goes for a section.

crds:
  # Install and upgrade the two CRDs. The CRDs and all locks and node sets remain when you uninstall the release.
  # Set false if you install the CRDs in another way.
  enabled: true

# Namespaces to serve. Empty means all. With a list, the operator has permissions only in these namespaces and its own. If
# you delete a listed namespace and create it again, upgrade the release to restore those permissions. Do not list hundreds
# of namespaces, because the operator watches each listed namespace separately.
watchNamespaces: []

# The name of this cluster, such as fra. You need it only for locks that several clusters share. The node set of such locks
# lists this name in external.clusters.
clusterName: ""

viewRole:
  # Everyone with the role view, edit or admin in a namespace may read its locks and node sets.
  enabled: true

# Pull secrets for the operator's image, in the release's namespace. For a Secret named registry, write either [registry] or
# [{name: registry}].
imagePullSecrets: []

# Labels for all objects of the chart and for the operator's pods, such as team: platform. They are never used in a
# selector, and cannot override the chart's own labels. For Redis pods, use clusterNodeSet.podLabels.
commonLabels: {}

operator:
  image:
    # The image without tag and digest.
    repository: ghcr.io/holdfast-dev/operator
    # The default is the chart's appVersion. It may include a digest, as in 1.2.3@sha256:….
    tag: ""
    # The image's digest, such as sha256:…. If set, it is used instead of the tag, unless the tag includes a digest itself.
    digest: ""
    pullPolicy: IfNotPresent
  # The lowest level to log. Individual loggers can have another level, as in INFO,io.javaoperatorsdk=DEBUG.
  logLevel: INFO
  # How long kubelets may take to update a changed Secret in running pods. For this long after a password changes, Redis
  # nodes still accept the old password. After a CA changes, they wait this long before they use a certificate from the new
  # CA.
  secretPropagationTimeout: 5m
  # The number of operator pods. All of them serve the webhook, but only one reconciles at a time.
  replicas: 2
  # Requests and limits of each replica, or null for none. The Java heap is a third of the memory limit. A replica with
  # 1,000 locks uses 252 MiB in total.
  resources:
    requests:
      cpu: 50m
      memory: 192Mi
    limits:
      memory: 384Mi
  # Whether a PodDisruptionBudget lets drains evict only one replica at a time. It has no effect with a single replica. Null
  # means false.
  podDisruptionBudget: true
  priorityClassName: ""
  # Where the operator's pods may run, in addition to kubernetes.io/os: linux. This value, tolerations, affinity and
  # topologySpreadConstraints have the same format as in a pod's spec.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # By default, replicas run on different Kubernetes nodes if possible.
  topologySpreadConstraints: []
  # Run the operator on the host network. Use this if the API server cannot reach pod addresses, as on EKS with an overlay
  # network. Each replica then needs its own Kubernetes node, with webhook.port and healthPort free.
  hostNetwork: false
  # Required with hostNetwork: the source addresses of the Kubernetes nodes, such as [10.0.0.0/16]. The NetworkPolicies of
  # the Redis nodes allow these addresses, because a pod selector cannot match traffic from the host network.
  hostNetworkCIDRs: []
  # As in the spec of a pod. Empty means ClusterFirst, or ClusterFirstWithHostNet with hostNetwork.
  dnsPolicy: ""
  # The port for probes and metrics.
  healthPort: 8080
  # Additional environment variables, in the format of a container's env. The only HOLDFAST_ variable allowed here is
  # HOLDFAST_LOG_FORMAT, because the chart sets the others from its values.
  extraEnv: []
  networkPolicy:
    # Allow only the traffic that the operator needs. Required in clusters that deny traffic by default.
    enabled: false
    # Sources that may read metrics, in the format of `from` in a NetworkPolicy. Empty means all. The kubelet's probes are
    # always allowed.
    metricsFrom: []
    # Additional `egress` rules, for example for an API server or external Redis nodes on ports other than 443, 6443 and
    # 6379.
    extraEgress: []
  podAnnotations: {}
  # Added to the labels of the chart.
  podLabels: {}

sidecar:
  # The image of the sidecar that the webhook adds to pods.
  image:
    # The image without tag and digest.
    repository: ghcr.io/holdfast-dev/sidecar
    # The default is the chart's appVersion. It may include a digest, as in 1.2.3@sha256:….
    tag: ""
    # The image's digest, such as sha256:…. If set, it is used instead of the tag, unless the tag includes a digest itself.
    digest: ""
    pullPolicy: IfNotPresent
  # Pull secrets for the sidecar's image. The webhook adds them to the imagePullSecrets of each pod that it injects. They
  # must exist in the pod's namespace.
  imagePullSecrets: []
  # The lowest level to log. Applies to new pods.
  logLevel: INFO
  # Whether a sidecar that restarts keeps its locks. The sidecar saves its leases in a small file in the pod's /dev/shm. If
  # false, the pod loses its locks when its sidecar restarts. Applies to new pods.
  resume: true
  # Whether pods with holdfast.dev/start: WhenHeld get the init container holdfast-wait. Without that container, a kubelet
  # of 1.35.4 or later that restarts can start the application before the pod has its lock. Sidecar images of 0.0.4 and
  # older cannot run the container. So auto enables it only if the sidecar's and the operator's images have the same tag. If
  # either image has no tag, auto enables it only if both are pinned by digest. Applies to new pods.
  waitContainer: auto
  # Resources of each sidecar, or null for none. Applies to new pods. The heap is at most 40 MiB, whatever the limit is.
  # Without requests, a HorizontalPodAutoscaler cannot target the utilization of the whole pod, only that of individual
  # containers.
  resources:
    requests:
      # A CPU quantity, or auto. With auto, the sidecar requests a tenth of the pod's CPU request or the CPU that its locks
      # need, whichever is more, within 10m to 100m. Empty means auto, but 10m if Holdfast was upgraded from 0.0.4 or older.
      cpu: ""
      memory: 48Mi
    limits:
      # Set at least 96Mi. Helm warns below that, and refuses less than 48Mi.
      memory: 160Mi

# The cluster's Redis: the default node set, which serves all locks without a nodeSet. The operator creates it as
# RedisNodeSet `cluster` in the release's namespace, with this section as its spec. Besides the values below, you can set
# image, imagePullSecrets, maxLeaseDuration, storage, tls, resources and scheduling. After the installation, you cannot
# change nodes, maxLeaseDuration, storage or tls. A namespace with the label holdfast.dev/nodes=own gets its own node set,
# which copies these values: image, nodes, tls, maxLeaseDuration, scheduling, storage, podLabels, podAnnotations and
# podDisruptionBudget. They are copied once, so later changes do not affect that set.
clusterNodeSet:
  # If false, each lock must name a RedisNodeSet, or be in a namespace with the label holdfast.dev/nodes=own.
  enabled: true
  # The number of Redis nodes, each an independent master: 1, 3, 5, 7 or 9. Three tolerate the loss of one.
  nodes: 3
  # How many pods may use locks, in all namespaces together. This number sets the Redis nodes' connection and memory limits.
  pods: 1000
  # Whether to shorten the outage after most Redis nodes have restarted at once. If true, a namespace's locks are available
  # again after their longest lease, instead of after maxLeaseDuration. In exchange, wall clocks must agree more closely to
  # keep fencing tokens in order. Empty means true, but false if Holdfast was upgraded from a version without this value.
  trustWallClocks: ""
  # Labels for the Redis pods and their StatefulSets.
  podLabels: {}
  # Annotations for the Redis pods, such as karpenter.sh/do-not-disrupt: "true".
  podAnnotations: {}
  # Whether a PodDisruptionBudget protects the quorum during drains. Set false if you must be able to drain all Kubernetes
  # nodes, which the budget would block.
  podDisruptionBudget: true

webhook:
  # The port on which the operator's pods serve the webhook. The API server must reach it.
  port: 9443
  # The webhook's failure policy. With either value, pods with the label holdfast.dev/inject are refused while no operator
  # replica responds. With Ignore, the admission policy of policies.injected refuses them. With Fail, the API server refuses
  # them because the webhook call failed.
  failurePolicy: Ignore
  # Webhook timeout in seconds, at most 30. A value below 5 is raised to 5, because the operator may need four seconds to
  # refuse
  # a pod with a reason.
  timeoutSeconds: 5
  certificate:
    # Where the webhook's certificate comes from. Operator: the operator creates it with its own CA. CertManager:
    # cert-manager creates it and must be installed. Secret: you create it in a Secret.
    source: Operator
    certManager:
      # The issuer for source CertManager. If name is empty, the chart creates its own Issuer and CA.
      issuerRef:
        name: ""
        # The issuer's kind: Issuer (in the release's namespace), ClusterIssuer, or the kind of an external issuer from
        # another API group.
        kind: Issuer
        group: cert-manager.io
      # How long the certificate is valid, at least 1h. cert-manager renews it when a third of that is left.
      duration: 720h
    secret:
      # The Secret for source Secret, in the release's namespace, with tls.crt and tls.key.
      name: ""
      # The certificate of the CA that signed the webhook's certificate, in PEM format. While you change the CA, list the
      # old and the new one.
      caBundle: ""

policies:
  # Restricts the sidecars' permission to patch pod status. A workload can then change only the holdfast.dev/ conditions of
  # its own pod.
  ownCondition:
    enabled: true
  # Refuses a pod that would run without a sidecar although it has the label holdfast.dev/inject or names a lock. Warns in
  # kubectl apply about workloads with such pods, and about unknown holdfast.dev/ labels and annotations. Also refuses three
  # other mistakes: a wrong holdfast.dev/nodes label on a namespace, deleting a namespace's own node set while pods use it,
  # and a rollback of Holdfast that would break a lock.
  injected:
    enabled: true
  # Warns in kubectl apply if the rollout of a Deployment or StatefulSet cannot complete because only the holder is Ready.
  # Warns too if the operator may evict a WhenHeld pod of the workload during a rollout.
  # Also warns about settings that do not fit holdfast-run.
  rolloutWarnings:
    enabled: true
  # Refuses a RedisNodeSet if its author may not read the Secret in external.credentialsSecret.
  readableCredentials:
    enabled: true
  # Refuses the deletion of a RedisNodeSet that a lock still names. If one file has both the set and the lock, kubectl
  # delete -f can then fail, and you must run it again.
  nodeSetInUse:
    enabled: false

monitoring:
  # PodMonitors for sidecars and operator. They need the CRDs of the Prometheus Operator.
  podMonitors:
    enabled: false
    # The scrape interval. Set at most 1m, because the alerts do not work correctly with a longer one.
    interval: 15s
    # Labels by which your Prometheus selects them, such as release: kube-prometheus-stack.
    labels: {}
  # A PrometheusRule with the alerts of files/alerts.yaml. It needs the CRDs of the Prometheus Operator.
  prometheusRule:
    enabled: false
    # Labels by which your Prometheus selects it.
    labels: {}
    # Labels to add to each alert, for your Alertmanager routes, such as team: platform.
    alertLabels: {}
    # Names of alerts to leave out.
    withoutAlerts: []
    # The URL of the runbook. Each alert links to its own section of that page.
    runbooks: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md
  # A ConfigMap with files/dashboard.json, for the sidecar that loads dashboards into Grafana.
  dashboard:
    enabled: false
    # The namespace in which Grafana's sidecar looks. The default is the release's namespace.
    namespace: ""
    # Labels by which Grafana's sidecar selects it, or null for none.
    labels:
      grafana_dashboard: "1"
    # Annotations such as grafana_folder: Platform.
    annotations: {}
