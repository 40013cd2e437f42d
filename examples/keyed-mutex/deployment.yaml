# Three replicas work on the same three orders in a loop, but only one at a time on each order.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 3
  selector:
    matchLabels:
      app: orders
  template:
    metadata:
      labels:
        app: orders
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: orders
    spec:
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: work
          # Any image with bash and curl works.
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command:
            - bash
            - -c
            - |
              set -u
              trap 'exit 0' TERM
              sidecar() { curl -sf --noproxy '*' --max-time 5 -X "$@"; }
              field() { [[ $1 =~ \"$2\":\"?([A-Za-z0-9_-]+) ]] && echo "${BASH_REMATCH[1]}"; }
              while sleep 0.2; do
                for order in order-1 order-2 order-3; do
                  taken=$(sidecar POST -d '{"wait":"2s"}' "$HOLDFAST_URL/v1/locks/orders/keys/$order/acquire") || continue
                  lease=$HOLDFAST_URL/v1/leases/$(field "$taken" leaseId)
                  token=$(field "$taken" fencingToken)
                  echo "$order begun by $HOSTNAME with token $token"
                  # Replace this with your work, and send the token with each write. Renew the lease before each
                  # important step.
                  sleep 0.2
                  sidecar POST "$lease/renew" >/dev/null && echo "$order done by $HOSTNAME with token $token"
                  sidecar DELETE "$lease"
                done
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
