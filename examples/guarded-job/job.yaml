# This Job runs only while its pod holds the lock. It stops itself before the lease expires.
apiVersion: batch/v1
kind: Job
metadata:
  name: guarded
spec:
  # If a pod stops itself, the Job starts a new one, which waits for the lock again.
  backoffLimit: 3
  template:
    metadata:
      labels:
        app: guarded
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: guarded
        # The containers below start once this pod holds the lock.
        holdfast.dev/start: WhenHeld
    spec:
      restartPolicy: Never
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: work
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -c
            - |
              sleep 5 & work=$!   # your work
              {
                  # The stream ends when the sidecar does.
                  curl -sN --noproxy '*' "$HOLDFAST_URL/v1/locks/guarded/events" | {
                      reason=$(grep -m1 -E '^event: (at-risk|lost)|"held":false')
                      echo "stopped: ${reason:-the sidecar is gone}"
                      kill "$work"; sleep 1; kill -9 "$work"
                  }
              } 2> /dev/null &
              wait "$work" && echo done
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
