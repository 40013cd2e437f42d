{{- include "holdfast.certificate.check" . }}
{{- if and (eq .Values.webhook.failurePolicy "Ignore") (not .Values.policies.injected.enabled) }}
{{- fail "with policies.injected.enabled false and webhook.failurePolicy Ignore, pods would start without their locks while no replica answers; set webhook.failurePolicy to Fail, or enable the policy" }}
{{- end }}
{{- if has .Release.Namespace .Values.watchNamespaces }}
{{- fail (printf "watchNamespaces contains %s, the release's own namespace, where pods never get a sidecar; remove it, or install the release in another namespace" .Release.Namespace) }}
{{- end }}
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: holdfast
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  {{- if eq .Values.webhook.certificate.source "CertManager" }}
  annotations:
    # cert-manager's cainjector adds the caBundle.
    cert-manager.io/inject-ca-from: {{ .Release.Namespace }}/holdfast-webhook
  {{- end }}
webhooks:
  - name: inject.holdfast.dev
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
            - {{ .Release.Namespace }}
        {{- with .Values.watchNamespaces }}
        - key: kubernetes.io/metadata.name
          operator: In
          values:
            {{- toYaml . | nindent 12 }}
        {{- end }}
    failurePolicy: {{ .Values.webhook.failurePolicy }}
    matchPolicy: Equivalent
    reinvocationPolicy: IfNeeded
    sideEffects: None
    timeoutSeconds: {{ max 5 .Values.webhook.timeoutSeconds }}
