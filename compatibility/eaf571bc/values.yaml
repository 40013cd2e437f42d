# The values of the chart. One release serves the whole cluster, because the names of its objects are fixed.
# An empty section or value has its defaults, unless its comment says what null does.

crds:
  # Install and upgrade the two resource definitions. They and all their objects remain when you uninstall the release.
  # Set false if you install them in another way.
  enabled: true

# Namespaces to serve. Empty means all. With a list, the operator has rights only in these namespaces and its own. If
# you delete one of them and create it again, upgrade the release to restore the rights. For hundreds of namespaces, leave
# it empty, because the operator would watch each one separately.
watchNamespaces: []

# The name of this cluster, such as fra. Only locks across clusters need it: their node set lists it in external.clusters.
clusterName: ""

viewRole:
  # Everyone with the role view, edit or admin in a namespace may read its locks and node sets.
  enabled: true

# Secrets to pull the operator's image, in the release's namespace. Write [registry], or [{name: registry}] as in a pod.
imagePullSecrets: []

operator:
  image:
    # The image without tag and digest.
    repository: ghcr.io/holdfast-dev/operator
    # The default is the chart's appVersion.
    tag: ""
    # A digest such as sha256:… is used instead of the tag.
    digest: ""
    pullPolicy: IfNotPresent
  # The lowest level to log. Single loggers can have another level, as in INFO,io.javaoperatorsdk=DEBUG.
  logLevel: INFO
  # How long kubelets may take to update a changed Secret in running pods. During this time, Redis nodes also accept the
  # old password, and do not use a certificate of a new CA yet.
  secretPropagationTimeout: 5m
  # One replica reconciles. All replicas serve the webhook.
  replicas: 2
  # The heap is a third of the memory limit. A replica with 1,000 locks uses 252 MB in total. Null means none.
  resources:
    requests:
      cpu: 50m
      memory: 192Mi
    limits:
      memory: 384Mi
  # Drains evict at most one replica at a time. No effect with a single replica. Null means false.
  podDisruptionBudget: true
  priorityClassName: ""
  # Where the operator's pods may run, in addition to kubernetes.io/os: linux. This and the next three values are as in the
  # spec of a pod.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # By default, replicas run on different Kubernetes nodes if possible.
  topologySpreadConstraints: []
  networkPolicy:
    # Allow only the traffic that the operator needs. Required in clusters that deny traffic by default.
    enabled: false
    # Sources that may read metrics, as `from` of a NetworkPolicy. Empty means all. Probes of kubelets always work.
    metricsFrom: []
    # More `egress` rules, such as for an API server or external Redis nodes on ports other than 443, 6443 and 6379.
    extraEgress: []
  podAnnotations: {}
  # Added to the labels of the chart.
  podLabels: {}

sidecar:
  # The image of the sidecar that the webhook adds to pods.
  image:
    # The image without tag and digest.
    repository: ghcr.io/holdfast-dev/sidecar
    # The default is the chart's appVersion.
    tag: ""
    # A digest such as sha256:… is used instead of the tag.
    digest: ""
    pullPolicy: IfNotPresent
  # The lowest level to log. Applies to new pods.
  logLevel: INFO
  # Whether a sidecar that restarts keeps its locks. It saves them in a small file in the pod's /dev/shm. If false,
  # a restart costs a pod its locks. Applies to new pods.
  resume: true
  # Whether WhenHeld pods get the init container holdfast-wait, without which a restarted kubelet of 1.35.4 or later can
  # start them without their lock. The images of 0.0.4 and older cannot run it. So auto means true, unless the sidecar's
  # image has another tag than the operator's, or only one of them has a digest. Applies to new pods.
  waitContainer: auto
  # Resources of each sidecar, or null for none. Applies to new pods. The heap is at most 40 MiB, whatever the limit is.
  resources:
    requests:
      # An amount, or auto: a tenth of the pod's request or 1m for each lock and shard, from 10m to 100m. Empty means auto,
      # unless Holdfast was upgraded from 0.0.4 or older. Then it means 10m.
      cpu: ""
      memory: 48Mi
    limits:
      memory: 160Mi

# The cluster's Redis, for all locks without a nodeSet. The operator creates it as RedisNodeSet `cluster` in the
# release's namespace, with this spec. You can also set image, imagePullSecrets, maxLeaseDuration, storage, tls,
# resources and scheduling. nodes, maxLeaseDuration, storage and tls cannot be changed later. A namespace with the label
# holdfast.dev/nodes=own gets a new set with the same image, nodes, tls, maxLeaseDuration, scheduling and storage.
clusterNodeSet:
  # If false, each lock must name a RedisNodeSet, or be in a namespace with the label holdfast.dev/nodes=own.
  enabled: true
  # How many independent Redis masters: 1, 3, 5, 7 or 9. Three tolerate the loss of one.
  nodes: 3
  # How many pods may use locks, in all namespaces together. This number sets the nodes' connection and memory limits.
  pods: 1000
  # Whether locks return after their longest lease, instead of maxLeaseDuration, when most Redis nodes restart at once. The
  # order of fencing tokens then tolerates less skew of wall clocks. Empty: true, but false if Holdfast was upgraded from a
  # version without this value.
  trustWallClocks: ""

webhook:
  # While no replica responds, pods with the label holdfast.dev/inject are always refused. Ignore: by the policy of
  # policies.injected. Fail: by the API server.
  failurePolicy: Ignore
  # Webhook timeout in seconds, at most 30. Less than 5 counts as 5, because the operator may need four seconds to refuse
  # a pod with a reason.
  timeoutSeconds: 5
  certificate:
    # Where the webhook's certificate comes from. Operator: the operator creates it with its own CA. CertManager:
    # cert-manager creates it and must be installed. Secret: you create it in a Secret.
    source: Operator
    certManager:
      # The issuer for source CertManager. Without a name, the chart creates an Issuer and a CA.
      issuerRef:
        name: ""
        # Issuer (in the release's namespace), ClusterIssuer, or a kind of another group.
        kind: Issuer
        group: cert-manager.io
      # How long the certificate is valid, at least 1h. cert-manager renews it when a third of that is left.
      duration: 720h
    secret:
      # The Secret for source Secret, in the release's namespace, with tls.crt and tls.key.
      name: ""
      # PEM of the CA that signed the certificate. While you change the CA, list the old and the new one.
      caBundle: ""

policies:
  # Workloads can change only the holdfast.dev/ conditions of their own pod, and no other pod status.
  ownCondition:
    enabled: true
  # Refuses pods that have the label holdfast.dev/inject or name a lock, and would run without a sidecar. Warns in
  # kubectl apply about such workloads, and about unknown holdfast.dev/ keys. Also refuses mistakes with the label
  # holdfast.dev/nodes of a namespace, the deletion of its nodes while pods use them, and a rollback that would break a lock.
  injected:
    enabled: true
  # Warns in kubectl apply about a Deployment or StatefulSet whose rollout cannot complete, because only the holder is
  # Ready, or in which the operator may evict a pod with WhenHeld.
  # Also warns about settings that do not fit holdfast-run.
  rolloutWarnings:
    enabled: true
  # Refuses a RedisNodeSet if its author may not read the Secret in external.credentialsSecret.
  readableCredentials:
    enabled: true
  # Refuses to delete a RedisNodeSet that a lock names. Then kubectl delete -f can fail for a file with both, and you
  # must run it again.
  nodeSetInUse:
    enabled: false

monitoring:
  # PodMonitors for sidecars and operator. They need the resource definitions of the Prometheus Operator.
  podMonitors:
    enabled: false
    # At most 1m, or the alerts would be wrong.
    interval: 15s
    # Labels by which your Prometheus selects them, such as release: kube-prometheus-stack.
    labels: {}
  # A PrometheusRule with the alerts of files/alerts.yaml. It needs the resource definitions of the Prometheus Operator.
  prometheusRule:
    enabled: false
    # Labels by which your Prometheus selects it.
    labels: {}
    # Labels to add to each alert, for your routes, such as team: platform.
    alertLabels: {}
    # Names of alerts to leave out.
    withoutAlerts: []
    # The address of the runbook. Each alert links to its section.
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
