{{- include "holdfast.values" . -}}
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
  annotations:
    {{- include "holdfast.webhook.annotations" . | nindent 4 }}
    {{- if eq .Values.webhook.certificate.source "CertManager" }}
    # cert-manager's cainjector adds the caBundle.
    cert-manager.io/inject-ca-from: {{ .Release.Namespace }}/holdfast-webhook
    {{- end }}
webhooks:
  - name: inject.holdfast.dev
    {{- include "holdfast.webhook.call" . | nindent 4 }}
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
      {{- include "holdfast.webhook.namespaces" . | nindent 6 }}
    failurePolicy: {{ .Values.webhook.failurePolicy }}
    matchPolicy: Equivalent
    reinvocationPolicy: IfNeeded
    sideEffects: None
    timeoutSeconds: {{ max 5 .Values.webhook.timeoutSeconds }}
  # Binds a new lock to its namespace's own node set. Only namespaces labelled holdfast.dev/nodes=own depend on this
  # webhook.
  - name: own-nodes.holdfast.dev
    {{- include "holdfast.webhook.call" . | nindent 4 }}
    rules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [CREATE]
        resources: [distributedlocks]
        scope: Namespaced
    namespaceSelector:
      matchLabels:
        holdfast.dev/nodes: own
      {{- include "holdfast.webhook.namespaces" . | nindent 6 }}
    matchConditions:
      - name: names-no-node-set
        expression: "!object.?spec.?nodeSet.hasValue()"
    # A lock that was admitted without the webhook would stay on the cluster's Redis, because nodeSet is immutable.
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: {{ max 5 .Values.webhook.timeoutSeconds }}
  # Keeps the nodeSet that the webhook above has set. The lock's manifest lacks that field, so kubectl replace would remove
  # it. This webhook selects by the lock's label, because the namespace may have lost its label meanwhile.
  - name: keep-nodes.holdfast.dev
    {{- include "holdfast.webhook.call" . | nindent 4 }}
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
      {{- include "holdfast.webhook.namespaces" . | nindent 6 }}
    matchConditions:
      - name: leaves-out-the-node-set
        expression: oldObject.?spec.?nodeSet.hasValue() && !object.?spec.?nodeSet.hasValue()
    failurePolicy: Fail
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: {{ max 5 .Values.webhook.timeoutSeconds }}
  # Keeps a node set without TLS as it is. A switch from client-side to server-side apply drops the fields that the manifest
  # lacks, so the API server fills in the default of tls, and would then refuse that as a change.
  - name: keep-tls.holdfast.dev
    {{- include "holdfast.webhook.call" . | nindent 4 }}
    rules:
      - apiGroups: [holdfast.dev]
        apiVersions: [v1alpha1]
        operations: [UPDATE]
        resources: [redisnodesets]
        scope: Namespaced
    namespaceSelector:
      {{- include "holdfast.webhook.namespaces" . | nindent 6 }}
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
    timeoutSeconds: {{ max 5 .Values.webhook.timeoutSeconds }}
