{{/* The client configuration with which the API server calls the operator. All webhook entries share it. */}}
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

{{/* The namespaceSelector expressions for the namespaces that the webhook serves. kube-node-lease is excluded because
GKE warns about webhooks that include it. */}}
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

{{/* Disables AKS's admissions enforcer. It would edit the namespaceSelector and become its field manager, so that every
upgrade with Helm 4 would fail with a conflict. */}}
{{- define "holdfast.webhook.annotations" -}}
admissions.enforcer/disabled: "true"
{{- end -}}
