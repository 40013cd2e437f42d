# The container that the webhook adds to pods. It meets Pod Security "restricted". The operator adds the image, the resources and
# the chart's other settings, replaces the ports if the pod needs others, and removes the seccomp profile on OpenShift.
name: holdfast
restartPolicy: Always # in an init container, this makes a native sidecar
env:
  - name: HOLDFAST_POD
    valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
  - name: HOLDFAST_NAMESPACE
    valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}
  - name: HOLDFAST_POD_UID
    valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.uid}}
  # Empty in a copy by kubectl debug, which keeps the sidecar and drops the labels. That sidecar takes no lock.
  - name: HOLDFAST_INJECT_LABEL
    valueFrom: {fieldRef: {apiVersion: v1, fieldPath: "metadata.labels['holdfast.dev/inject']"}}
  # Explicit, because a Service named holdfast would set HOLDFAST_PORT.
  - {name: HOLDFAST_PORT, value: "4040"}
  - {name: HOLDFAST_HEALTH_PORT, value: "4041"}
  - {name: HOLDFAST_LOCKS, value: /etc/holdfast-locks}
ports:
  - {name: holdfast-health, containerPort: 4041, protocol: TCP}
# The application's containers start when this probe passes. A pod with holdfast.dev/start: Immediately gets no such probe.
# The threshold is high, because the sidecar needs two seconds of CPU to start, which can take minutes on a busy Kubernetes
# node. A restart would only repeat that work.
startupProbe:
  httpGet: {path: /startupz, port: 4041}
  periodSeconds: 1
  timeoutSeconds: 10
  failureThreshold: 300
# The probe is tolerant, because a CPU-starved sidecar can take over ten seconds to respond, and would need minutes to start
# again.
livenessProbe:
  httpGet: {path: /livez, port: 4041}
  periodSeconds: 10
  timeoutSeconds: 30
  failureThreshold: 6
# The kubelet calls this hook as soon as the pod begins to terminate, whereas SIGTERM comes only after the application has
# exited. The kubelet ignores the response's status, so an image without this route does no harm.
lifecycle:
  preStop:
    httpGet: {path: /ending, port: 4041}
# Usually runAsUser is not set, so that the sidecar runs as the pod's user, or as the image's. OpenShift assigns one, and
# refuses a fixed one.
securityContext:
  runAsNonRoot: true
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
terminationMessagePolicy: FallbackToLogsOnError
volumeMounts:
  - {name: holdfast, mountPath: /etc/holdfast, readOnly: true}
  - {name: holdfast-locks, mountPath: /etc/holdfast-locks, readOnly: true}
