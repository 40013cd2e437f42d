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
              # post PATH [BODY [SECONDS]]
              post() { curl -sf --noproxy '*' --max-time "${3:-5}" -d "${2:-}" "$HOLDFAST_URL$1"; }
              # Escapes text for a JSON string.
              escape() {
                for ((i = 0; i < ${#1}; i++)); do
                  c=${1:i:1}
                  if [[ $c == [\"\\[:cntrl:]] ]]; then printf '\\u%04x' "'$c"; else printf %s "$c"; fi
                done
              }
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
                  # This request has no timeout, because taking over from a dead holder can take longer than "wait".
                  acquired=$(post /v1/locks/orders/acquire '{"keys":["'"$(escape "$order")"'"],"wait":"2s"}' 0) || continue
                  [[ $acquired =~ $tokens_pattern ]] && tokens=${BASH_REMATCH[0]} token=${BASH_REMATCH[2]}
                  lease=/v1/leases/$(field leaseId "${acquired/"$tokens"/}")
                  printf '%q begun by %s with token %s\n' "$order" "$HOSTNAME" "$token"
                  # Replace the sleep with your work, and send the token with each write. Split longer work into steps.
                  if step sleep 0.2; then
                    printf '%q done by %s with token %s\n' "$order" "$HOSTNAME" "$token"
                  else
                    printf 'error: %q failed with status %s\n' "$order" $? >&2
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
