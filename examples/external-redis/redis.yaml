# Stands in for your own Redis: three independent masters with a password. In production, run each on its own machine.
apiVersion: v1
kind: Secret
metadata:
  name: redis-login
stringData:
  username: default
  password: change-me
---
apiVersion: v1
kind: Service
metadata:
  name: redis
spec:
  # Headless, so that each pod has its own name, such as redis-0.redis.default.svc.
  clusterIP: None
  selector:
    app: redis
  ports:
    - port: 6379
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
spec:
  replicas: 3
  serviceName: redis
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: redis
  template:
    metadata:
      labels:
        app: redis
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: redis
          image: docker.io/library/redis:7.2-alpine
          imagePullPolicy: IfNotPresent
          # With noeviction, Redis never deletes a lock to free memory.
          command: [sh, -c, 'exec redis-server --save "" --maxmemory 64mb --maxmemory-policy noeviction --requirepass "$PASSWORD"']
          env:
            - name: PASSWORD
              valueFrom: {secretKeyRef: {name: redis-login, key: password}}
          workingDir: /tmp
          ports:
            - containerPort: 6379
          readinessProbe:
            tcpSocket:
              port: 6379
            periodSeconds: 2
          resources:
            requests:
              cpu: 20m
              memory: 16Mi
            limits:
              memory: 96Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
