# Three replicas. All take payments, and one writes the reports.
apiVersion: v1
kind: Service
metadata:
  name: spring-orders
spec:
  selector:
    app: spring-orders
  ports:
    - port: 8080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: spring-orders
spec:
  replicas: 3
  selector:
    matchLabels:
      app: spring-orders
  template:
    metadata:
      labels:
        app: spring-orders
        holdfast.dev/inject: "true"
      annotations:
        holdfast.dev/locks: reports,orders,jobs
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: app
          image: spring-orders:latest
          imagePullPolicy: IfNotPresent
          env:
            - name: SPRING_DATASOURCE_URL
              value: jdbc:postgresql://orders-database/orders
            - name: SPRING_DATASOURCE_USERNAME
              valueFrom: {secretKeyRef: {name: orders-database, key: POSTGRES_USER}}
            - name: SPRING_DATASOURCE_PASSWORD
              valueFrom: {secretKeyRef: {name: orders-database, key: POSTGRES_PASSWORD}}
          ports:
            - containerPort: 8080
          readinessProbe:
            httpGet: {path: /actuator/health/readiness, port: 8080}
            periodSeconds: 2
          resources:
            requests:
              cpu: 50m
              memory: 320Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
