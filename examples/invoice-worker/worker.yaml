# Three workers. One pays invoices, and the others are ready to take over.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: invoice-worker
spec:
  replicas: 3
  selector:
    matchLabels:
      app: invoice-worker
  template:
    metadata:
      labels:
        app: invoice-worker
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: invoices
    spec:
      terminationGracePeriodSeconds: 10
      # The README freezes and kills the worker from inside its container. That would not work with process 1.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 70
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: worker
          # Any image with bash, psql, wget and timeout works.
          image: docker.io/library/postgres:17-alpine
          imagePullPolicy: IfNotPresent
          command: [bash, /app/worker.sh]
          envFrom:
            - secretRef:
                name: invoices-database
          # Restarts a worker that hangs. Its pod keeps the lock meanwhile.
          livenessProbe:
            exec:
              command: [sh, -c, 'test -n "$(find /tmp/alive -mmin -2)"']
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 20m
              memory: 16Mi
            limits:
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: app
              mountPath: /app
            - name: sql
              mountPath: /sql
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
        - name: app
          configMap:
            name: invoice-worker
        - name: sql
          configMap:
            name: invoices-sql
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: invoice-worker
data:
  worker.sh: |
    #!/usr/bin/env bash
    # Pays invoices only while this pod holds the lock.
    set -uo pipefail

    readonly lock=$HOLDFAST_URL/v1/locks/invoices
    readonly sql=${SQL:-/sql}
    export PGCONNECT_TIMEOUT=2
    unset http_proxy # wget would send requests for 127.0.0.1 to the proxy
    trap 'kill $(jobs -p) 2>/dev/null; exit 0' TERM

    # Prints a monotonic clock in milliseconds.
    now() {
        local up
        read -r up _ </proc/uptime
        echo $((10#${up/./} * 10))
    }

    # Sets token and deadline. Fails if this pod does not hold the lock.
    ask() {
        local asked state
        asked=$(now) # read before the request, so that a slow answer cannot extend the deadline
        state=$(timeout 2 wget -qO- "$lock") || return
        [[ $state =~ \"fencingToken\":([0-9]+) ]] || return
        token=${BASH_REMATCH[1]}
        [[ $state =~ \"validForMs\":([0-9]+) ]] || return
        deadline=$((asked + BASH_REMATCH[1]))
    }

    # Runs a command, and kills it at the deadline.
    while_held() {
        local left=$((deadline - $(now)))
        ((left > 0)) || return
        timeout -s KILL "$((left / 1000)).$(printf %03d $((left % 1000)))" "$@"
    }

    database() {
        while_held psql -XAtq -F ' ' -v ON_ERROR_STOP=1 -v VERBOSITY=terse -v token="$token" "$@"
    }

    # Replace this with your work. Usage: work INVOICE AMOUNT
    work() {
        while_held sleep 0.1
    }

    # Pays one invoice, if there is one.
    step() {
        local next invoice amount outcome
        next=$(database -f "$sql/next.sql") || return
        [[ -n $next ]] || return
        invoice=${next% *} amount=${next#* }
        work "$invoice" "$amount" || return
        outcome=$(database -v invoice="$invoice" -v pod="$HOSTNAME" -f "$sql/pay.sql") || return
        echo "invoice $invoice, $amount: $outcome, with token $token"
    }

    while true; do
        : >"${TMPDIR:-/tmp}/alive"
        if ask; then
            step || sleep 0.5 # there is no invoice, or the step failed
        else
            # Returns as soon as this pod holds the lock. This runs in the background, because bash handles signals only
            # during wait.
            timeout 40 wget -qO /dev/null "$lock?until=held&timeout=30s" &
            wait $! || { sleep 1 & wait $!; }
        fi
    done
