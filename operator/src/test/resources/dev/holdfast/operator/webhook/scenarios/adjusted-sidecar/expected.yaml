---
apiVersion: "v1"
kind: "Pod"
metadata:
  name: "spark-driver"
  labels:
    holdfast.dev/inject: "true"
  annotations:
    holdfast.dev/locks: "nightly"
    holdfast.dev/start: "WhenHeld"
    holdfast.dev/on-lost: "Stop"
    holdfast.dev/sidecar-port: "7070"
    holdfast.dev/sidecar-cpu-request: "200m"
    holdfast.dev/sidecar-cpu-limit: "200m"
    holdfast.dev/sidecar-memory-request: "160Mi"
    holdfast.dev/sidecar-memory-limit: "160Mi"
    holdfast.dev/node-sets: "nightly=cluster"
    holdfast.dev/may-start: "true"
    sidecar.istio.io/nativeSidecar: "true"
spec:
  restartPolicy: "Never"
  terminationGracePeriodSeconds: 5
  containers:
  - name: "driver"
    image: "shop/spark:1"
    env:
    - name: "HOLDFAST_MAY_START"
      valueFrom:
        fieldRef:
          apiVersion: "v1"
          fieldPath: "metadata.annotations['holdfast.dev/may-start']"
    - name: "HOLDFAST_URL"
      value: "http://127.0.0.1:7070"
    - name: "http_proxy"
      value: "http://proxy.example.com:3128"
    - name: "no_proxy"
      value: ".svc"
    - name: "no_proxy"
      value: "$(no_proxy),127.0.0.1"
    - name: "LOCK_URL"
      value: "$(HOLDFAST_URL)/v1/locks/nightly"
    livenessProbe:
      failureThreshold: 6
      httpGet:
        path: "/heldz"
        port: 7071
        scheme: "HTTP"
      periodSeconds: 1
      successThreshold: 1
      timeoutSeconds: 1
    volumeMounts:
    - mountPath: "/dev/holdfast-start"
      name: "holdfast-start"
      readOnly: true
      subPathExpr: "$(HOLDFAST_MAY_START)"
  initContainers:
  - env:
    - name: "HOLDFAST_POD"
      valueFrom:
        fieldRef:
          apiVersion: "v1"
          fieldPath: "metadata.name"
    - name: "HOLDFAST_NAMESPACE"
      valueFrom:
        fieldRef:
          apiVersion: "v1"
          fieldPath: "metadata.namespace"
    - name: "HOLDFAST_POD_UID"
      valueFrom:
        fieldRef:
          apiVersion: "v1"
          fieldPath: "metadata.uid"
    - name: "HOLDFAST_INJECT_LABEL"
      valueFrom:
        fieldRef:
          apiVersion: "v1"
          fieldPath: "metadata.labels['holdfast.dev/inject']"
    - name: "HOLDFAST_PORT"
      value: "7070"
    - name: "HOLDFAST_HEALTH_PORT"
      value: "7071"
    - name: "HOLDFAST_LOCKS"
      value: "/etc/holdfast-locks"
    - name: "HOLDFAST_START"
      value: "WhenHeld"
    - name: "HOLDFAST_SHARED_MEMORY"
      value: "/dev/shm"
    - name: "HOLDFAST_MAY_START"
      valueFrom:
        fieldRef:
          apiVersion: "v1"
          fieldPath: "metadata.annotations['holdfast.dev/may-start']"
    - name: "HOLDFAST_STOP_WITHIN"
      value: "15s"
    image: "ghcr.io/holdfast-dev/sidecar:test"
    imagePullPolicy: "IfNotPresent"
    lifecycle:
      preStop:
        httpGet:
          path: "/ending"
          port: 7071
    livenessProbe:
      failureThreshold: 6
      httpGet:
        path: "/livez"
        port: 7071
      periodSeconds: 10
      timeoutSeconds: 30
    name: "holdfast"
    ports:
    - containerPort: 7071
      name: "holdfast-health"
      protocol: "TCP"
    resources:
      limits:
        cpu: "200m"
        memory: "160Mi"
      requests:
        memory: "160Mi"
        cpu: "200m"
    restartPolicy: "Always"
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - "ALL"
      readOnlyRootFilesystem: true
      runAsNonRoot: true
      seccompProfile:
        type: "RuntimeDefault"
    startupProbe:
      failureThreshold: 2147483647
      httpGet:
        path: "/startupz?wait"
        port: 7071
      periodSeconds: 1
      timeoutSeconds: 30
    terminationMessagePolicy: "FallbackToLogsOnError"
    volumeMounts:
    - mountPath: "/etc/holdfast"
      name: "holdfast"
      readOnly: true
    - mountPath: "/etc/holdfast-locks"
      name: "holdfast-locks"
      readOnly: true
    workingDir: "/app/profiles/elections"
  - args:
    - "--wait-for-locks"
    env:
    - name: "HOLDFAST_HEALTH_PORT"
      value: "7071"
    image: "ghcr.io/holdfast-dev/sidecar:test"
    imagePullPolicy: "IfNotPresent"
    name: "holdfast-wait"
    resources:
      limits:
        cpu: "200m"
        memory: "160Mi"
      requests:
        memory: "0"
        cpu: "0"
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - "ALL"
      readOnlyRootFilesystem: true
      runAsNonRoot: true
      seccompProfile:
        type: "RuntimeDefault"
    terminationMessagePolicy: "FallbackToLogsOnError"
    workingDir: "/app/profiles/elections"
  volumes:
  - name: "holdfast"
    projected:
      defaultMode: 292
      sources:
      - secret:
          items:
          - key: "username"
            path: "credentials/cluster/username"
          - key: "password"
            path: "credentials/cluster/password"
          name: "holdfast-cluster"
      - secret:
          items:
          - key: "ca.crt"
            path: "credentials/cluster/ca.crt"
          name: "holdfast-cluster"
          optional: true
      - serviceAccountToken:
          expirationSeconds: 3600
          path: "kubernetes/token"
      - configMap:
          items:
          - key: "ca.crt"
            path: "kubernetes/ca.crt"
          name: "kube-root-ca.crt"
      - downwardAPI:
          items:
          - fieldRef:
              apiVersion: "v1"
              fieldPath: "metadata.labels"
            path: "labels"
      - downwardAPI:
          items:
          - fieldRef:
              apiVersion: "v1"
              fieldPath: "metadata.annotations['resign.holdfast.dev/nightly']"
            path: "resign/nightly"
      - downwardAPI:
          items:
          - fieldRef:
              apiVersion: "v1"
              fieldPath: "metadata.annotations['holdfast.dev/start']"
            path: "when-held"
  - name: "holdfast-locks"
    projected:
      defaultMode: 292
      sources:
      - secret:
          items:
          - key: "nightly.json"
            path: "nightly.json"
          name: "holdfast-nightly-lock"
  - downwardAPI: {}
    name: "holdfast-start"
