# A PostgreSQL for this example. It loses its data with its pod. In production, add a volume or use your own database.
apiVersion: v1
kind: Secret
metadata:
  name: outbox-database
stringData:
  # psql and the database image read these variables. Change the password.
  PGHOST: outbox-database
  PGDATABASE: outbox
  PGUSER: outbox
  PGPASSWORD: change-me
---
apiVersion: v1
kind: Service
metadata:
  name: outbox-database
spec:
  selector:
    app: outbox-database
  ports:
    - port: 5432
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: outbox-database
spec:
  serviceName: outbox-database
  selector:
    matchLabels:
      app: outbox-database
  template:
    metadata:
      labels:
        app: outbox-database
    spec:
      securityContext:
        runAsNonRoot: true
        # The id of the user postgres in this image.
        runAsUser: 70
        runAsGroup: 70
        fsGroup: 70
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: postgres
          image: docker.io/library/postgres:17-alpine
          imagePullPolicy: IfNotPresent
          env:
            - name: POSTGRES_DB
              valueFrom: {secretKeyRef: {name: outbox-database, key: PGDATABASE}}
            - name: POSTGRES_USER
              valueFrom: {secretKeyRef: {name: outbox-database, key: PGUSER}}
            - name: POSTGRES_PASSWORD
              valueFrom: {secretKeyRef: {name: outbox-database, key: PGPASSWORD}}
            - name: PGDATA
              value: /var/lib/postgresql/data/pgdata
          ports:
            - containerPort: 5432
          readinessProbe:
            # Checks TCP, because the server listens only on its socket until the schema exists.
            exec:
              command: [sh, -c, 'pg_isready -q -h 127.0.0.1 -U "$POSTGRES_USER" -d "$POSTGRES_DB"']
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/postgresql/data
            - name: run
              mountPath: /var/run/postgresql
            - name: tmp
              mountPath: /tmp
            - name: sql
              mountPath: /docker-entrypoint-initdb.d/schema.sql
              subPath: schema.sql
      volumes:
        - name: data
          emptyDir: {}
        - name: run
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        - name: sql
          configMap:
            name: outbox-sql
