# Made from values.yaml, which templates cannot read; see ChartValuesTest.
crds:
  enabled: true
watchNamespaces: []
clusterName: ""
viewRole:
  enabled: true
imagePullSecrets: []
commonLabels: {}
operator:
  image:
    repository: ghcr.io/holdfast-dev/operator
    tag: ""
    digest: ""
    pullPolicy: IfNotPresent
  logLevel: INFO
  secretPropagationTimeout: 5m
  replicas: 2
  resources:
    requests:
      cpu: 250m
      memory: 192Mi
    limits:
      memory: 384Mi
  podDisruptionBudget: true
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  hostNetwork: false
  hostNetworkCIDRs: []
  dnsPolicy: ""
  healthPort: 8080
  extraEnv: []
  networkPolicy:
    enabled: false
    metricsFrom: []
    extraEgress: []
  podAnnotations: {}
  podLabels: {}
sidecar:
  image:
    repository: ghcr.io/holdfast-dev/sidecar
    tag: ""
    digest: ""
    pullPolicy: IfNotPresent
  imagePullSecrets: []
  logLevel: INFO
  resume: true
  waitContainer: true
  compatibleImages: []
  resources:
    requests:
      cpu: auto
      memory: 48Mi
    limits:
      memory: 160Mi
clusterNodeSet:
  enabled: true
  nodes: 3
  pods: 1000
  trustWallClocks: ""
  podLabels: {}
  podAnnotations: {}
  podDisruptionBudget: true
webhook:
  port: 9443
  failurePolicy: Ignore
  timeoutSeconds: 5
  certificate:
    source: Operator
    certManager:
      issuerRef:
        name: ""
        kind: Issuer
        group: cert-manager.io
      duration: 720h
    secret:
      name: ""
      caBundle: ""
policies:
  ownCondition:
    enabled: true
  injected:
    enabled: true
  rolloutWarnings:
    enabled: true
  readableCredentials:
    enabled: true
  nodeSetInUse:
    enabled: false
monitoring:
  podMonitors:
    enabled: false
    interval: 15s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
    alertLabels: {}
    withoutAlerts: []
    runbooks: https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md
  dashboard:
    enabled: false
    namespace: ""
    labels:
      grafana_dashboard: "1"
    annotations: {}
