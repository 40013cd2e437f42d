{{- include "holdfast.values" . -}}
{{- with .Values.monitoring.podMonitors }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: holdfast-sidecars
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- include "holdfast.labelsBeside" (list $ .labels) | nindent 4 }}
spec:
  namespaceSelector:
    {{- if $.Values.watchNamespaces }}
    matchNames:
      {{- toYaml $.Values.watchNamespaces | nindent 6 }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      holdfast.dev/inject: "true"
  podMetricsEndpoints:
    - port: holdfast-health
      path: /metrics
      interval: {{ .interval }}
      {{- include "holdfast.podOfTarget" . | nindent 6 }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: holdfast-operator
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- include "holdfast.labelsBeside" (list $ .labels) | nindent 4 }}
spec:
  namespaceSelector:
    matchNames:
      - {{ $.Release.Namespace }}
  selector:
    matchLabels:
      {{- include "holdfast.selector" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: {{ .interval }}
      {{- include "holdfast.podOfTarget" . | nindent 6 }}
{{- end }}
{{- end }}

{{- /* Adds the namespace and pod labels that the alerts and the dashboard need. Not every Prometheus sets them. */}}
{{- define "holdfast.podOfTarget" -}}
relabelings:
  - sourceLabels: [__meta_kubernetes_namespace]
    targetLabel: namespace
  - sourceLabels: [__meta_kubernetes_pod_name]
    targetLabel: pod
{{- end }}
