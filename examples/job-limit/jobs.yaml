# Two Jobs with five pods each. Three pods run at a time. The containers do not know about the lock.
apiVersion: batch/v1
kind: Job
metadata:
  name: daily-report
spec:
  completions: 5
  parallelism: 5
  backoffLimit: 5
  template:
    metadata:
      labels:
        app: reports
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: report-jobs
        # The containers below start once this pod has one of the lock's three slots.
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
  name: export
spec:
  completions: 5
  parallelism: 5
  backoffLimit: 5
  template:
    metadata:
      labels:
        app: reports
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: report-jobs
        # The containers below start once this pod has one of the lock's three slots.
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
