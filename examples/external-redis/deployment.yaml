# Two replicas. The pod that holds the lock prints a line every second.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: billing
spec:
  replicas: 2
  selector:
    matchLabels:
      app: billing
  template:
    metadata:
      labels:
        app: billing
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: billing
    spec:
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: app
          # Any image with bash and curl works.
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command:
            - bash
            - -c
            - |
              trap 'exit 0' TERM
              while sleep 1; do
                # Returns as soon as this pod holds the lock, or after five seconds.
                state=$(curl -s --noproxy '*' "$HOLDFAST_URL/v1/locks/billing?until=held&timeout=5s")
                [[ $state =~ \"fencingToken\":([0-9]+) ]] && echo "$HOSTNAME holds with token ${BASH_REMATCH[1]}"
              done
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
