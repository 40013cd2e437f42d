---
apiVersion: "v1"
kind: "Pod"
metadata:
  generateName: "nightly-"
  labels:
    app: "till"
    holdfast.dev/inject: "true"
  annotations:
    holdfast.dev/locks: "nightly"
    holdfast.dev/start: "WhenHeld"
    holdfast.dev/node-sets: "nightly=cluster"
    holdfast.dev/may-start: "true"
    sidecar.istio.io/nativeSidecar: "true"
  ownerReferences:
  - apiVersion: "batch/v1"
    kind: "Job"
    name: "till-7d4b9"
    uid: "0d5f3f7e-3a10-4f0e-8a43-0c6d3cf4d2a1"
    controller: true
    blockOwnerDeletion: true
spec:
  restartPolicy: "Never"
  activeDeadlineSeconds: 3600
  containers:
  - name: "report"
    image: "shop/report:1"
    command:
    - "/bin/report"
    - "--all"
    env:
    - name: "HOLDFAST_MAY_START"
      valueFrom:
        fieldRef:
          apiVersion: "v1"
          fieldPath: "metadata.annotations['holdfast.dev/may-start']"
    - name: "HOLDFAST_URL"
      value: "http://127.0.0.1:4040"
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
      value: "4040"
    - name: "HOLDFAST_HEALTH_PORT"
      value: "4041"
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
      failureThreshold: 2147483647
      httpGet:
        path: "/startupz?wait"
        port: 4041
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
      value: "4041"
    image: "ghcr.io/holdfast-dev/sidecar:test"
    imagePullPolicy: "IfNotPresent"
    name: "holdfast-wait"
    resources:
      requests:
        memory: "0"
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
