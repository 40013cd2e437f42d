# Under scrape_configs of a Prometheus that may list pods.
- job_name: holdfast-sidecars
  scrape_interval: 15s
  kubernetes_sd_configs:
    - role: pod
      selectors:
        - role: pod
          label: holdfast.dev/inject=true
  relabel_configs:
    - source_labels: [__meta_kubernetes_pod_container_port_name]
      regex: holdfast-health
      action: keep
    - source_labels: [__meta_kubernetes_pod_phase]
      regex: Succeeded|Failed
      action: drop
    - source_labels: [__meta_kubernetes_namespace]
      target_label: namespace
    - source_labels: [__meta_kubernetes_pod_name]
      target_label: pod
- job_name: holdfast-operator
  scrape_interval: 15s
  kubernetes_sd_configs:
    - role: pod
      selectors:
        - role: pod
          label: app.kubernetes.io/name=holdfast,app.kubernetes.io/component=operator
  relabel_configs:
    - source_labels: [__meta_kubernetes_pod_container_port_name]
      regex: http
      action: keep
    - source_labels: [__meta_kubernetes_pod_phase]
      regex: Succeeded|Failed
      action: drop
    - source_labels: [__meta_kubernetes_namespace]
      target_label: namespace
    - source_labels: [__meta_kubernetes_pod_name]
      target_label: pod
