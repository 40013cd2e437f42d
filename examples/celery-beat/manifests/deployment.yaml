# Two replicas. Celery's scheduler runs only in the pod that holds the lock.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: beat
spec:
  replicas: 2
  # With the readiness probe, this stops a release that crashes at its first pod.
  minReadySeconds: 30
  selector:
    matchLabels:
      app: beat
  template:
    metadata:
      labels:
        app: beat
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: beat
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: beat
          # Your application's image, whose ENTRYPOINT is holdfast-run.
          image: celery-beat:latest
          imagePullPolicy: IfNotPresent
          readinessProbe:
            exec:
              command: [holdfast-run, --ready, beat]
          env:
            # The broker of your workers.
            - name: CELERY_BROKER_URL
              value: redis://broker:6379
          resources:
            requests:
              cpu: 10m
              memory: 96Mi
            limits:
              memory: 192Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
