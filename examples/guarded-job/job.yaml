# This Job runs only while its pod holds the key "migrate". Its image needs no change.
apiVersion: batch/v1
kind: Job
metadata:
  name: guarded
spec:
  # If the work had to stop, the Job starts a new one, which waits for the lock again.
  backoffLimit: 3
  template:
    metadata:
      labels:
        app: guarded
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: migrations
    spec:
      restartPolicy: Never
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      volumes:
        - {name: tools, emptyDir: {}}
      initContainers:
        - name: install
          image: ghcr.io/holdfast-dev/run:0.1.0-SNAPSHOT
          imagePullPolicy: IfNotPresent
          args: [--install, /tools/holdfast-run]
          volumeMounts:
            - {name: tools, mountPath: /tools}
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
      containers:
        - name: work
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command: [/tools/holdfast-run, --once, --key, migrate, migrations, --]
          args: [sh, -c, "echo working; sleep 5 && echo done"]
          volumeMounts:
            - {name: tools, mountPath: /tools, readOnly: true}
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
