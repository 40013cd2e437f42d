{{- include "holdfast.values" . -}}
{{- $component := dict "app.kubernetes.io/component" "operator" -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: holdfast-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "holdfast.labelsBeside" (list . $component) | nindent 4 }}
    app.kubernetes.io/component: operator
  annotations:
    {{- /* The format of this version, for the checks of later upgrades; see compatibility/FORMATS.md. */}}
    holdfast-format: "8"
    {{- /* Without this annotation and the variable HOLDFAST_OWN_NODE_SET, the last release's policy holdfast-rollback
    refuses an upgrade while a lock is paused or a node set is shared. */}}
    pauses-shards: "true"
spec:
  replicas: {{ .Values.operator.replicas }}
  {{- if .Values.operator.hostNetwork }}
  # A surge pod could not start if the old replicas hold the ports on all Kubernetes nodes.
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
  {{- end }}
  selector:
    matchLabels:
      {{- include "holdfast.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- with .Values.operator.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- include "holdfast.labelsBeside" (list . (merge dict $component .Values.operator.podLabels)) | nindent 8 }}
        app.kubernetes.io/component: operator
      annotations:
        {{- with .Values.operator.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        kubectl.kubernetes.io/default-container: operator
    spec:
      serviceAccountName: holdfast-operator
      {{- /* The ServiceAccount lists these Secrets too, but changing it would not replace pods that cannot pull their
      image. */}}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if .Values.operator.hostNetwork }}
      hostNetwork: true
      {{- end }}
      {{- with .Values.operator.dnsPolicy | default (ternary "ClusterFirstWithHostNet" "" .Values.operator.hostNetwork) }}
      dnsPolicy: {{ . }}
      {{- end }}
      # Otherwise a Service holdfast-x in this namespace would set HOLDFAST_X_PORT.
      enableServiceLinks: false
      # The image sets the user, or OpenShift does.
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      {{- with .Values.operator.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      nodeSelector:
        {{- mergeOverwrite (dict "kubernetes.io/os" "linux") .Values.operator.nodeSelector | toYaml | nindent 8 }}
      {{- with .Values.operator.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.operator.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- if .Values.operator.topologySpreadConstraints }}
        {{- toYaml .Values.operator.topologySpreadConstraints | nindent 8 }}
        {{- else }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "holdfast.selector" . | nindent 14 }}
        {{- end }}
      containers:
        - name: operator
          image: {{ include "holdfast.image" (list .Values.operator.image .Chart) }}
          imagePullPolicy: {{ .Values.operator.image.pullPolicy }}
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
              value: {{ include "holdfast.image" (list .Values.sidecar.image .Chart) }}
            - name: HOLDFAST_SIDECAR_PULL_POLICY
              value: {{ .Values.sidecar.image.pullPolicy }}
            {{- with .Values.sidecar.imagePullSecrets }}
            {{- $names := list }}
            {{- range . }}
            {{- $names = append $names .name }}
            {{- end }}
            - name: HOLDFAST_SIDECAR_PULL_SECRETS
              value: {{ join "," $names | quote }}
            {{- end }}
            - name: HOLDFAST_SIDECAR_LOG_LEVEL
              value: {{ .Values.sidecar.logLevel | quote }}
            - name: HOLDFAST_SIDECAR_RESUME
              value: {{ .Values.sidecar.resume | quote }}
            - name: HOLDFAST_WAIT_CONTAINER
              value: {{ ne (toString .Values.sidecar.waitContainer) "false" | quote }}
            - name: HOLDFAST_SIDECAR_RESOURCES
              value: {{ .Values.sidecar.resources | default dict | toJson | quote }}
            - name: HOLDFAST_SIDECAR_AUTO_CPU
              value: {{ .AutoCpu | quote }}
            {{- if .Values.clusterNodeSet.enabled }}
            - name: HOLDFAST_CLUSTER_NODE_SET
              value: {{ include "holdfast.clusterNodeSet" . | include "holdfast.jsonVariable" }}
            {{- if kindIs "bool" .Values.clusterNodeSet.trustWallClocks }}
            - name: HOLDFAST_TRUST_WALL_CLOCKS
              value: {{ .Values.clusterNodeSet.trustWallClocks | quote }}
            {{- end }}
            {{- end }}
            {{- with .Values.clusterName }}
            - name: HOLDFAST_CLUSTER_NAME
              value: {{ . | quote }}
            {{- end }}
            - name: HOLDFAST_OWN_NODE_SET
              value: {{ include "holdfast.ownNodeSet" . | include "holdfast.jsonVariable" }}
            - name: HOLDFAST_LOG_LEVEL
              value: {{ .Values.operator.logLevel | quote }}
            - name: HOLDFAST_SECRET_PROPAGATION_TIMEOUT
              value: {{ include "holdfast.secretPropagationTimeout" . | quote }}
            - name: HOLDFAST_WATCH_NAMESPACES
              {{- /* Omit an empty value. The API server drops it, so every server-side apply by another field manager
              would conflict. */}}
              {{- with .Values.watchNamespaces }}
              value: {{ join "," . | quote }}
              {{- end }}
            {{- if include "holdfast.certificate.secret" . }}
            - name: HOLDFAST_WEBHOOK_CERTIFICATE
              value: /etc/holdfast/webhook-certificate
            {{- end }}
            {{- if ne (int .Values.webhook.port) 9443 }}
            - name: HOLDFAST_WEBHOOK_PORT
              value: {{ int .Values.webhook.port | quote }}
            {{- end }}
            {{- if ne (int .Values.operator.healthPort) 8080 }}
            - name: HOLDFAST_HEALTH_PORT
              value: {{ int .Values.operator.healthPort | quote }}
            {{- end }}
            {{- with .Values.operator.hostNetworkCIDRs }}
            - name: HOLDFAST_HOST_NETWORK_CIDRS
              value: {{ join "," . | quote }}
            {{- end }}
            {{- with .Values.operator.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: webhook
              containerPort: {{ int .Values.webhook.port }}
            - name: http
              containerPort: {{ int .Values.operator.healthPort }}
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 1
            {{- /* On a busy Kubernetes node, startup can take minutes, and a restart would only repeat it. */}}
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
          {{- with .Values.operator.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          terminationMessagePolicy: FallbackToLogsOnError
      {{- with include "holdfast.certificate.secret" . }}
          volumeMounts:
            - name: webhook-certificate
              mountPath: /etc/holdfast/webhook-certificate
              readOnly: true
      volumes:
        - name: webhook-certificate
          secret:
            secretName: {{ . | quote }}
            # Without the Secret, replicas must still start, to report that it is missing.
            optional: true
            items:
              - key: tls.crt
                path: tls.crt
              - key: tls.key
                path: tls.key
      {{- end }}
