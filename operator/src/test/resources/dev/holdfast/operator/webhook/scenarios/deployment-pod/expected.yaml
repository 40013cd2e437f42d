---
apiVersion: "v1"
kind: "Pod"
metadata:
  generateName: "till-7d4b9-"
  labels:
    app: "till"
    holdfast.dev/inject: "true"
  annotations:
    holdfast.dev/locks: "payments"
    holdfast.dev/node-sets: "payments=cluster"
    sidecar.istio.io/nativeSidecar: "true"
  ownerReferences:
  - apiVersion: "apps/v1"
    kind: "ReplicaSet"
    name: "till-7d4b9"
    uid: "0d5f3f7e-3a10-4f0e-8a43-0c6d3cf4d2a1"
    controller: true
    blockOwnerDeletion: true
spec:
  serviceAccountName: "till"
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 30
  containers:
  - name: "till"
    image: "shop/till:1"
    ports:
    - containerPort: 8080
      protocol: "TCP"
    env:
    - name: "HOLDFAST_URL"
      value: "http://127.0.0.1:4040"
    - name: "DATABASE"
      value: "postgres://db/shop"
    volumeMounts:
    - name: "receipts"
      mountPath: "/receipts"
    resources:
      requests:
        cpu: "500m"
        memory: "1Gi"
  volumes:
  - name: "receipts"
    emptyDir: {}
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
              fieldPath: "metadata.annotations['resign.holdfast.dev/payments']"
            path: "resign/payments"
  - name: "holdfast-locks"
    projected:
      defaultMode: 292
      sources:
      - secret:
          items:
          - key: "payments.json"
            path: "payments.json"
          name: "holdfast-payments-lock"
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
      value: "4040"
    - name: "HOLDFAST_HEALTH_PORT"
      value: "4041"
    - name: "HOLDFAST_LOCKS"
      value: "/etc/holdfast-locks"
    - name: "HOLDFAST_START"
      value: "Always"
    - name: "HOLDFAST_SHARED_MEMORY"
      value: "/dev/shm"
    image: "ghcr.io/holdfast-dev/sidecar:test"
    imagePullPolicy: "IfNotPresent"
    lifecycle:
      preStop:
        httpGet:
          path: "/ending"
          port: 4041
    livenessProbe:
      failureThreshold: 6
      httpGet:
        path: "/livez"
        port: 4041
      periodSeconds: 10
      timeoutSeconds: 30
    name: "holdfast"
    ports:
    - containerPort: 4041
      name: "holdfast-health"
      protocol: "TCP"
    resources:
      requests:
        memory: "96Mi"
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
      failureThreshold: 300
      httpGet:
        path: "/startupz"
        port: 4041
      periodSeconds: 1
      timeoutSeconds: 10
    terminationMessagePolicy: "FallbackToLogsOnError"
    volumeMounts:
    - mountPath: "/etc/holdfast"
      name: "holdfast"
      readOnly: true
    - mountPath: "/etc/holdfast-locks"
      name: "holdfast-locks"
      readOnly: true
    workingDir: "/app/profiles/elections"
