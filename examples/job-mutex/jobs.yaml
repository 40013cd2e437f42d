# Two Jobs that must not run at the same time. Their containers do not know about the lock.
apiVersion: batch/v1
kind: Job
metadata:
  name: nightly-1
spec:
  # If a pod was stopped, the Job starts a new one, which waits for the lock again.
  backoffLimit: 3
  template:
    metadata:
      labels:
        app: nightly
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: nightly
        # The containers below start once this pod holds the lock.
        holdfast.dev/start: WhenHeld
        # They end before another pod can get it.
        holdfast.dev/on-lost: Stop
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 5
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: work
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command: [sh, -c, "date +%s.%N; sleep 5; date +%s.%N"]
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: nightly-2
spec:
  # If a pod was stopped, the Job starts a new one, which waits for the lock again.
  backoffLimit: 3
  template:
    metadata:
      labels:
        app: nightly
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: nightly
        # The containers below start once this pod holds the lock.
        holdfast.dev/start: WhenHeld
        # They end before another pod can get it.
        holdfast.dev/on-lost: Stop
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 5
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: work
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command: [sh, -c, "date +%s.%N; sleep 5; date +%s.%N"]
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
