---
apiVersion: "v1"
kind: "Pod"
metadata:
  name: "till"
  labels:
    app: "till"
    holdfast.dev/inject: "true"
  annotations:
    holdfast.dev/locks: "payments"
    holdfast.dev/node-sets: "payments=cluster"
spec:
  containers:
  - name: "till"
    image: "shop/till:1"
    env:
    - name: "HOLDFAST_URL"
      value: "http://127.0.0.1:4040"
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
    image: "ghcr.io/holdfast-dev/sidecar:test"
    imagePullPolicy: "IfNotPresent"
    livenessProbe:
      failureThreshold: 3
      httpGet:
        path: "/livez"
        port: 4041
      periodSeconds: 10
      timeoutSeconds: 3
    name: "holdfast"
    ports:
    - containerPort: 4041
      name: "holdfast-health"
      protocol: "TCP"
    resources:
      limits:
        memory: "160Mi"
      requests:
        memory: "96Mi"
        cpu: "10m"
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
      failureThreshold: 60
      httpGet:
        path: "/startupz"
        port: 4041
      periodSeconds: 1
    terminationMessagePolicy: "FallbackToLogsOnError"
    volumeMounts:
    - mountPath: "/etc/holdfast"
      name: "holdfast"
      readOnly: true
    - mountPath: "/etc/holdfast-locks"
      name: "holdfast-locks"
      readOnly: true
  volumes:
  - name: "holdfast-locks"
    projected:
      defaultMode: 292
      sources:
      - secret:
          items:
          - key: "payments.json"
            path: "payments.json"
          name: "holdfast-payments-lock"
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
