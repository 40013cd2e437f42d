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
          # Any image with bash, curl and GNU coreutils works.
          image: docker.io/library/buildpack-deps:bookworm-curl
          imagePullPolicy: IfNotPresent
          command:
            - bash
            - -c
            - |
              set -u
              trap 'stopping=1' TERM # Lets the current order finish.
              post() { curl -sf --noproxy '*' --max-time 5 -d "${2:-}" "$HOLDFAST_URL$1"; }
              field() { [[ $2 =~ \"$1\":\"?([A-Za-z0-9_-]+) ]] && echo "${BASH_REMATCH[1]}"; }
              now_ms() { read -r uptime _ </proc/uptime && echo $((10#${uptime/./}0)); }
              # Renews the lease, and runs a command. The command is killed before the validity ends.
              step() {
                asked=$(now_ms)
                renewed=$(post "$lease/renew") || return
                left=$((asked + $(field validForMs "${renewed/"$tokens"/}") - $(now_ms) - 200))
                ((left > 0)) && timeout -s KILL "${left}e-3" "$@"
              }
              tokens_pattern='"fencingTokens":\{"([^"\\]|\\.)*":([0-9]+)'
              while sleep 0.2; do
                for order in order-1 order-2 order-3; do
                  [[ ! -v stopping ]] || exit 0
                  key=${order//\\/\\\\} # JSON escapes backslashes and quotes.
                  acquired=$(post /v1/locks/orders/acquire '{"keys":["'"${key//\"/\\\"}"'"],"wait":"2s"}') || continue
                  [[ $acquired =~ $tokens_pattern ]] && tokens=${BASH_REMATCH[0]} token=${BASH_REMATCH[2]}
                  lease=/v1/leases/$(field leaseId "${acquired/"$tokens"/}")
                  echo "$order begun by $HOSTNAME with token $token"
                  # Replace the sleep with your work, and send the token with each write. Split longer work into steps.
                  if step sleep 0.2; then
                    echo "$order done by $HOSTNAME with token $token"
                  else
                    echo "error: $order failed with status $?" >&2
                  fi
                  post "$lease/release"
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
