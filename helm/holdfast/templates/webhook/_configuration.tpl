{{/* How the API server calls the operator. The same for each entry of the webhook's configuration. */}}
{{- define "holdfast.webhook.call" -}}
admissionReviewVersions: [v1]
clientConfig:
  {{- if eq .Values.webhook.certificate.source "Secret" }}
  caBundle: {{ .Values.webhook.certificate.secret.caBundle | b64enc }}
  {{- else if eq .Values.webhook.certificate.source "Operator" }}
  # The operator adds the caBundle.
  {{- end }}
  service:
    name: holdfast-webhook
    namespace: {{ .Release.Namespace }}
    path: /mutate
    port: 443
{{- end -}}

{{/* The part of a namespaceSelector that selects the namespaces which the webhook serves. GKE warns of a webhook
that includes kube-node-lease. */}}
{{- define "holdfast.webhook.namespaces" -}}
matchExpressions:
  - key: kubernetes.io/metadata.name
    operator: NotIn
    values:
      - kube-system
      - kube-node-lease
      - {{ .Release.Namespace }}
  {{- with .Values.watchNamespaces }}
  - key: kubernetes.io/metadata.name
    operator: In
    values:
      {{- toYaml . | nindent 6 }}
  {{- end }}
{{- end -}}

{{/* AKS would edit the namespaceSelector and so become its owner. Each upgrade with Helm 4 would end with a conflict. */}}
{{- define "holdfast.webhook.annotations" -}}
admissions.enforcer/disabled: "true"
{{- end -}}
