# A PostgreSQL for this example. It loses its data with its pod. In production, use your own database.
apiVersion: v1
kind: Secret
metadata:
  name: orders-database
stringData:
  POSTGRES_DB: orders
  POSTGRES_USER: orders
  POSTGRES_PASSWORD: change-me
---
apiVersion: v1
kind: Service
metadata:
  name: orders-database
spec:
  selector:
    app: orders-database
  ports:
    - port: 5432
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orders-database
spec:
  serviceName: orders-database
  selector:
    matchLabels:
      app: orders-database
  template:
    metadata:
      labels:
        app: orders-database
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
          # Ends idle transactions, which releases their row locks.
          args: [-c, idle_in_transaction_session_timeout=10s]
          envFrom:
            - secretRef:
                name: orders-database
          env:
            - name: PGDATA
              value: /var/lib/postgresql/data/pgdata
          ports:
            - containerPort: 5432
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
      volumes:
        - name: data
          emptyDir: {}
        - name: run
          emptyDir: {}
        - name: tmp
          emptyDir: {}
