# Writes a message for each of 100 customers every second, until you delete it or scale it to zero.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: outbox-producer
spec:
  selector:
    matchLabels:
      app: outbox-producer
  template:
    metadata:
      labels:
        app: outbox-producer
    spec:
      terminationGracePeriodSeconds: 5
      securityContext:
        runAsNonRoot: true
        runAsUser: 70
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: produce
          image: docker.io/library/postgres:17-alpine
          imagePullPolicy: IfNotPresent
          command:
            - bash
            - -c
            - |
              trap 'exit 0' TERM
              while sleep 1; do
                timeout 5 psql -Xq -v ON_ERROR_STOP=1 -f /sql/produce.sql
              done
          envFrom:
            - secretRef:
                name: outbox-database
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
          volumeMounts:
            - name: sql
              mountPath: /sql
      volumes:
        - name: sql
          configMap:
            name: outbox-sql
