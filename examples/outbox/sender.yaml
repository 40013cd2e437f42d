# Three senders. Each empties the outbox for the customers of its shards.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: outbox-sender
spec:
  replicas: 3
  selector:
    matchLabels:
      app: outbox-sender
  template:
    metadata:
      labels:
        app: outbox-sender
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: orders
    spec:
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsNonRoot: true
        runAsUser: 70
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: sender
          # Any image with bash, psql, wget and timeout works.
          image: docker.io/library/postgres:17-alpine
          imagePullPolicy: IfNotPresent
          command: [bash, /app/sender.sh]
          envFrom:
            - secretRef:
                name: outbox-database
          # Ready after the first question. So the other pods know a new one before a rollout stops an old one.
          startupProbe:
            exec:
              command: [test, -e, /tmp/asked]
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 120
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
            name: outbox-sender
        - name: sql
          configMap:
            name: outbox-sql
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: outbox-sender
data:
  sender.sh: |
    #!/usr/bin/env bash
    # Sends the messages of this pod's shards.
    set -uo pipefail

    readonly lock=$HOLDFAST_URL/v1/locks/orders
    unset http_proxy # wget would send requests for 127.0.0.1 to the proxy
    stopping=false
    trap 'stopping=true' TERM

    # Asking is joining. With finished=true, shards that must go leave at once, because the last round is over.
    ask() {
        timeout 8 wget -qO- "$lock?finished=true"
    }

    database() {
        timeout 4 psql -XAtq -v ON_ERROR_STOP=1 -v VERBOSITY=terse -v answer="$answer" "$@"
    }

    round() {
        local batch count
        answer=$(ask) || return
        : >/tmp/asked
        batch=$(database -f /sql/next.sql) || return
        [[ -n $batch ]] || return
        count=$(database -v batch="$batch" -v pod="$HOSTNAME" -f /sql/send.sql) || return
        echo "sent $count messages"
    }

    until $stopping; do
        round
        sleep 1 &
        $stopping || wait $! # bash handles signals only during wait
    done

    # Hands the shards over now, and not only when the sidecar stops.
    timeout 2 wget -qO /dev/null --post-data '{}' "$lock/resign" && ask >/dev/null
    exit 0
